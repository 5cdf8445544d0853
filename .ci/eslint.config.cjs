const { configs } = require("@eslint/js");
const { browser, node } = require("globals");

module.exports = [
  configs.recommended,
  { languageOptions: { globals: { ...browser, ...node } } },
  // These files are joined into one script, whose names may hide those of the browser.
  { files: ["src/play/page/*.js", "packaging/playground/*.js"], languageOptions: { sourceType: "script" }, rules: { "no-redeclare": ["error", { builtinGlobals: false }] } },
];
