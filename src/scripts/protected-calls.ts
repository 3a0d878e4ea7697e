/**
 * `pcall` and `xpcall` as scripts have them; a part of the prelude.
 *
 * Lua 5.1 cannot yield across its own. So in a script that runs in steps, they call a function in a thread of its own, whose
 * errors `resume` catches. When that thread pauses, the one that has resumed it does so next, and so on out to the script's.
 */
export const PROTECTED_CALLS = `
local raw_pcall, raw_xpcall = pcall, xpcall
local create, resume, status = coroutine.create, coroutine.resume, coroutine.status
local needs_thread, enter_thread, leave_thread = host.needs_thread, host.enter_thread, host.leave_thread

-- Returns as pcall does.
local function after_resume(thread, ...)
  if leave_thread() then return after_resume(thread, resume(thread, enter_thread(thread))) end
  if status(thread) == "dead" then return ... end
  return false, "attempt to yield across metamethod/C-call boundary"
end
local function call_in(thread, ...)
  enter_thread(thread)
  return after_resume(thread, resume(thread, ...))
end

-- An error of redis.call is a table; who catches it gets its text.
local function caught(ok, ...)
  may_pause()
  local problem = not ok and ...
  if not problem then return ok, ... end
  if type(problem) == "string" then return ok, as_of_script(problem) end
  if type(problem) == "table" and type(problem.err) == "string" then return ok, problem.err end
  return ok, ...
end
-- A thread begins with a function of Lua.
local in_lua = {}
for _, call in ipairs({ host.call, host.pcall }) do in_lua[call] = function(...) return call(...) end end
function pcall(...)
  local run = in_lua[(...)] or ...
  if needs_thread(run) then return caught(call_in(create(run), select(2, ...))) end
  return caught(raw_pcall(...))
end

local function behind(...)
  may_pause()
  return ...
end
-- The error is raised once more, for Lua to deal with a handler that fails.
local function handled(handler, ok, ...)
  if ok then return ok, ... end
  local problem = ...
  return behind(raw_xpcall(function() error(problem, 0) end, handler))
end
function xpcall(...)
  if select("#", ...) < 2 then error("bad argument #2 to 'xpcall' (value expected)", 2) end
  local run, handler = ...
  if needs_thread(run) then return handled(handler, call_in(create(run))) end
  return behind(raw_xpcall(run, handler))
end
`;
