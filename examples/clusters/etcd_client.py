"""Reads and writes one key through etcd's JSON API."""
import base64, http.client, json, os, sys
import history

connections = {name: http.client.HTTPConnection(name, 2379, timeout=1) for name in sys.argv[1:]}
ERRORS = (OSError, http.client.HTTPException)

def encode(value):
    return base64.b64encode(str(value).encode()).decode()

def call(server, method, **request):
    connection = connections[server]
    try:
        connection.request("POST", f"/v3/kv/{method}", json.dumps({"key": encode("x"), **request}))
        response = connection.getresponse()
        if response.status != 200:
            raise http.client.HTTPException(response.status)
        return json.load(response)
    except ERRORS:
        connection.close()
        raise

def read(server):
    found = call(server, "range", serializable="SERIALIZABLE" in os.environ).get("kvs")
    return found and int(base64.b64decode(found[0]["value"]))

def write(server, value):
    call(server, "put", value=encode(value))

history.run(list(connections), ERRORS, read=read, write=write)
