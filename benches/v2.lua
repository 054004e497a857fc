-- Puts or gets of v2 keys, for wrk:
--
--   wrk -t1 -c100 -d5 --latency -s benches/v2.lua http://127.0.0.1:2379 -- put
--
-- `get` needs the keys that `put` has made.

local KEYS = 10000
local VALUE_BYTES = 256

local number = 0
-- Made beforehand: the generator shares the cores with the server.
local requests = {}

function init(words)
    local method, headers, body = "GET", {}, nil
    if words[1] == "put" then
        method = "PUT"
        headers["Content-Type"] = "application/x-www-form-urlencoded"
        body = "value=" .. string.rep("x", VALUE_BYTES)
    end
    for key = 1, KEYS do
        requests[key] = wrk.format(method, "/v2/keys/k" .. key, headers, body)
    end
end

function request()
    number = number % KEYS + 1
    return requests[number]
end
