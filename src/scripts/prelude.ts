/**
 * What scripts find in Lua: the parts of its library that reach nothing outside, and none that one script could change for
 * the next. Source: Redis 7.0, `script_lua.c`.
 *
 * Carried out once, with the functions of JavaScript in `host`. Returns the table of what scripts see, and the function
 * that gives an error's text, and the line at which it was raised in its thread.
 */
import { PROTECTED_CALLS } from "./protected-calls.js";

export const PRELUDE = `
local host, globals = host, _G
local getinfo = debug.getinfo
local may_pause, raw_rawset, raw_loadstring, raw_next = host.may_pause, rawset, loadstring, next
local type, error, tostring, setmetatable, ipairs, rawget = type, error, tostring, setmetatable, ipairs, rawget
local raw_tonumber = tonumber
local floor, byte, concat, unpack, select = math.floor, string.byte, table.concat, unpack, select
local find, gsub = string.find, string.gsub

local function readonly() error("Attempt to modify a readonly table", 2) end

-- What is protected is an empty table before the real one.
local protected = setmetatable({}, { __mode = "k" })
local function protect(fields)
  local shown = setmetatable({}, { __index = fields, __newindex = readonly, __metatable = false })
  protected[shown] = fields
  return shown
end

local function safe_next(t, k) return raw_next(protected[t] or t, k) end
next = safe_next
local function refuse_table(name, ...)
  local got = select("#", ...) == 0 and "no value" or type((...))
  error("bad argument #1 to '" .. name .. "' (table expected, got " .. got .. ")", 3)
end
function pairs(t)
  if type(t) ~= "table" then refuse_table("pairs", t) end
  return protected[t] and safe_next or raw_next, t, nil
end

function rawset(t, k, v)
  if protected[t] then error("Attempt to modify a readonly table", 0) end
  return raw_rawset(t, k, v)
end

-- Reading a global that is not there is an error, so scripts ask for one with this.
function globals.rawget(...)
  local t, k = ...
  if type(t) ~= "table" then refuse_table("rawget", ...) end
  if k == nil and select("#", ...) < 2 then error("bad argument #2 to 'rawget' (value expected)", 2) end
  return rawget(protected[t] or t, k)
end

table.insert = table.make_insert(protected)
table.make_insert = nil

-- Lua's own functions name who has called them, and by which name. For the script's author that is the script.
local function as_of_script(text, at)
  local _, last = find(text, "^prelude:%d+: ")
  if not last then return text end
  local place = at and at.short_src .. ":" .. at.currentline .. ": " or ""
  return place .. gsub(text:sub(last + 1), "'raw_", "'", 1)
end

${PROTECTED_CALLS}

-- Compiled code could be anything.
local function source(text)
  return type(text) ~= "string" or byte(text) ~= 27
end
function loadstring(text, name)
  if not source(text) then return nil, "attempt to load chunk with wrong mode" end
  return raw_loadstring(text, name)
end
function load(f, name)
  local parts = {}
  while true do
    local part = f()
    if part == nil or part == "" then break end
    parts[#parts + 1] = part
  end
  return loadstring(concat(parts), name)
end

-- C has integers of 32 bits here, where Redis has 64.
local modf = math.modf
function tonumber(...)
  local number, text, base = raw_tonumber(...), ...
  -- This C library takes the prefix alone for a number.
  if number == 0 and text ~= "0" and type(text) == "string" and find(text, "[xX]%s*$") then return nil end
  -- It also drops the sign of NaN.
  if number ~= number and type(text) == "string" and find(text, "^%s*%-") then return -number end
  if base == nil or number == nil or raw_tonumber(base) == 10 then return number end
  return host.in_base(text, base)
end

local function bound(value, place)
  local number = raw_tonumber(value)
  if number then return (modf(number)) end
  error("bad argument #" .. place .. " to 'random' (number expected, got " .. type(value) .. ")", 3)
end
function math.random(low, high)
  local r = host.random()
  if low == nil then return r end
  if high == nil then low, high = 1, bound(low, 1) else low, high = bound(low, 1), bound(high, 2) end
  if low > high then error("bad argument #1 to 'random' (interval is empty)", 2) end
  return floor(r * (high - low + 1)) + low
end
math.randomseed = host.randomseed

-- The collector is not the scripts' to stop.
local raw_collectgarbage, match = collectgarbage, string.match
function collectgarbage(what, ...)
  -- C reads no further than to a zero.
  if type(what) == "string" then what = match(what, "^%Z*") end
  if what == "stop" or what == "setpause" or what == "setstepmul" then return 0 end
  may_pause()
  return raw_collectgarbage(what, ...)
end

-- C copies byte by byte, without a look at the clock. Even nothing, two billion times, takes long.
local raw_rep = string.rep
local function rep(text, count)
  if text == "" then return "" end
  local kind, times = type(text), raw_tonumber(count or "")
  if kind == "number" then text, kind = tostring(text), "string" end
  if kind ~= "string" or not times or not (times >= 2 and #text * times > 2^16) then return raw_rep(text, count) end
  if times > 2^31 then times = 2^31 end
  local half = rep(text, floor(times / 2))
  may_pause()
  return half .. half .. (times % 2 >= 1 and text or "")
end
string.rep = rep

-- Of 32 bits, too, and %x makes 0 of a negative number.
local raw_format = string.format
local function all_fit(above, ...)
  for i = 1, select("#", ...) do
    local value = select(i, ...)
    local number = value and raw_tonumber(value)
    if number and not (number > above and number < 2^31) then return false end
  end
  return true
end
function string.format(pattern, ...)
  if all_fit(-1, ...) or (all_fit(-2^31, ...) and not find(pattern, "%%[^%a%%]*[uoxX]")) then
    return raw_format(pattern, ...)
  end
  local values, i = { ... }, 0
  pattern = gsub(pattern, "%%([-+ #0]*%d*%.?%d*)([%a%%])", function(form, kind)
    if kind == "%" then return nil end
    i = i + 1
    if all_fit(-1, values[i]) or not find("diuoxX", kind, 1, true) then return nil end
    -- Fails for a form that Lua refuses, as a width of three digits.
    raw_format("%" .. form .. kind, 0)
    values[i] = host.integer(form, kind, values[i])
    return "%s"
  end)
  return raw_format(pattern, unpack(values, 1, select("#", ...)))
end

string.dump = nil
getmetatable("").__metatable = false

redis = protect({
  call = host.call,
  pcall = host.pcall,
  sha1hex = host.sha1hex,
  error_reply = host.error_reply,
  status_reply = function(text)
    if type(text) ~= "string" then return { err = "ERR wrong number or type of arguments" } end
    return { ok = text }
  end,
  log = host.log,
  setresp = host.setresp,
  acl_check_cmd = host.acl_check_cmd,
  replicate_commands = function() return true end,
  set_repl = function() end,
  breakpoint = function() return false end,
  debug = function() end,
  LOG_DEBUG = 0, LOG_VERBOSE = 1, LOG_NOTICE = 2, LOG_WARNING = 3,
  REPL_NONE = 0, REPL_AOF = 1, REPL_SLAVE = 2, REPL_REPLICA = 2, REPL_ALL = 3,
  REDIS_VERSION = host.version, REDIS_VERSION_NUM = host.version_number,
})
cjson = protect(host.cjson)
cmsgpack = protect(host.cmsgpack)
bit = protect(host.bit)
struct = protect(host.struct)

local shown = {}
for _, name in ipairs({ "xpcall", "pcall", "tostring", "tonumber", "type", "next", "pairs", "ipairs", "assert", "error",
  "rawequal", "rawget", "rawset", "select", "unpack", "getmetatable", "setmetatable", "collectgarbage", "gcinfo", "load",
  "loadstring", "_VERSION", "redis", "cjson", "cmsgpack", "bit", "struct" }) do
  shown[name] = globals[name]
end
for _, name in ipairs({ "string", "table", "math", "coroutine" }) do shown[name] = protect(globals[name]) end
for name in raw_next, globals do globals[name] = nil end
shown._G = globals
protected[globals] = shown
setmetatable(shown, {
  __index = function(_, name)
    error("Script attempted to access nonexistent global variable '" .. tostring(name) .. "'", 2)
  end,
})
setmetatable(globals, { __index = shown, __newindex = readonly, __metatable = false })

return shown, function(problem, thread)
  local level = 0
  local at = getinfo(thread, level, "Sl")
  while at and (at.what == "C" or at.what == "tail" or at.source == "=prelude") do
    level = level + 1
    at = getinfo(thread, level, "Sl")
  end
  local line = at and at.currentline
  if type(problem) == "table" then return { err = rawget(problem, "err"), line = line } end
  return { err = "ERR " .. as_of_script(tostring(problem), at), line = line }
end
`;
