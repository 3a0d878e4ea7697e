/** Scripts that take too long to run at once, by the clock of simulated nodes (cluster/node-scripts.ts). */

/** It spins at its start, inside a `pcall`, and pauses before each of its first commands. On one line: errors name the script's own. */
const SLOWING = `pcall(function() for _ = 1, 3e5 do end end)
local redis, plain, spins = setmetatable({}, { __index = redis }), redis, 8
for _, name in ipairs({ 'call', 'pcall' }) do
  redis[name] = function(...)
    if spins > 0 then spins = spins - 1 for _ = 1, 2e4 do end end
    return plain[name](...)
  end
end `.replaceAll("\n", " ");

const SLOW_ONE_IN = 8;

export const slowed = (script: string): string => SLOWING + script;

/** `number`: of the script among those of its client. */
export const slowedAtTimes = (script: string, number: number): string =>
  number % SLOW_ONE_IN === SLOW_ONE_IN - 1 ? slowed(script) : script;
