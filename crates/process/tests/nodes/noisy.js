// Answers each connection with text that varies between runs on Linux.
const { randomBytes } = require("crypto");

require("net").createServer((connection) => {
  randomBytes(8, (_, bytes) => {
    connection.end(`${Math.random()} ${process.hrtime.bigint()} ${bytes.toString("hex")}`);
  });
}).listen(7000);
