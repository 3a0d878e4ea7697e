/**
 * The Lua scripts of a work queue in the manner of BullMQ. All keys of a queue begin with its prefix.
 *
 * | key | |
 * | --- | --- |
 * | `list` | the name of the list of waiting jobs: `wait` or `paused`. `pause` renames one to the other |
 * | `active` | set of the jobs that were taken |
 * | `done`, `results`, `events` | sorted set, hash and stream of the finished jobs |
 * | `job:NAME` | hash with the token of the script that took the job |
 * | `added`, `finished` | counts |
 * | `shift:a`, `shift:b` | large hashes; the field `on` is 1 in at least one of them |
 *
 * A job's id is its name behind a padding, which makes collections large. No key is written by all scripts: conflicts on
 * it would hide a read that nobody validates.
 *
 * Arguments: prefix, length of the padding, the connection's journal, token, and the script's own. A script that writes
 * appends `token action result` to the journal, which so tells what became of those that were not answered.
 */

/** Fields of a shift's hash, beside `on`. */
const SHIFT_FIELDS = 60;

const HEAD = `local p, pad, call = ARGV[1], string.rep('x', ARGV[2]), redis.call
local function name(id) return string.sub(id, #pad + 1) end
`;

const writing = (action: string, body: string): string => `${HEAD}local function act() ${body} end
local result = act()
call('RPUSH', ARGV[3], ARGV[4] .. ' ${action} ' .. result)
return result`;

/** The result of a script that found nothing to do. */
export const NOTHING = "-";

/** Once: so many jobs wait (`w1` …), and so many are done (`d1` …). */
export const FILL = `${HEAD}if call('EXISTS', p .. 'list') == 1 then return 0 end
call('SET', p .. 'list', 'wait')
local waiting, scored, results, fields = {}, {}, {}, {'on', 1}
for i = 1, ARGV[3] do waiting[i] = pad .. 'w' .. i end
for i = 1, ARGV[4] do
  scored[2 * i - 1], scored[2 * i] = i, pad .. 'd' .. i
  results[2 * i - 1], results[2 * i] = pad .. 'd' .. i, 'filled'
end
for i = 1, ${SHIFT_FIELDS} do fields[2 * i + 1], fields[2 * i + 2] = 'worker' .. i, pad end
call('RPUSH', p .. 'wait', unpack(waiting))
call('ZADD', p .. 'done', unpack(scored))
call('HSET', p .. 'results', unpack(results))
call('HSET', p .. 'shift:a', unpack(fields))
call('HSET', p .. 'shift:b', unpack(fields))
call('MSET', p .. 'added', ARGV[3] + ARGV[4], p .. 'finished', ARGV[4])
return 1`;

export const WRITING_SCRIPTS = {
  /** The job is named as the token. */
  add: writing(
    "add",
    `call('RPUSH', p .. call('GET', p .. 'list'), pad .. ARGV[4])
    call('INCR', p .. 'added')
    return ARGV[4]`,
  ),
  take: writing(
    "take",
    `local id = call('LPOP', p .. call('GET', p .. 'list'))
    if not id then return '${NOTHING}' end
    call('SADD', p .. 'active', id)
    call('HSET', p .. 'job:' .. name(id), 'token', ARGV[4])
    return name(id)`,
  ),
  /** Of a job, with the token that it was taken with. */
  finish: writing(
    "finish",
    `local job, id = p .. 'job:' .. ARGV[5], pad .. ARGV[5]
    if call('HGET', job, 'token') ~= ARGV[6] then return '${NOTHING}' end
    call('DEL', job)
    call('SREM', p .. 'active', id)
    call('ZADD', p .. 'done', call('INCR', p .. 'finished'), id)
    call('HSET', p .. 'results', id, ARGV[6])
    call('XADD', p .. 'events', '*', 'finished', id)
    return ARGV[5]`,
  ),
  /** Takes a job away from its worker. */
  retry: writing(
    "retry",
    `local id = call('SMEMBERS', p .. 'active')[1]
    if not id then return '${NOTHING}' end
    call('SREM', p .. 'active', id)
    call('DEL', p .. 'job:' .. name(id))
    call('LPUSH', p .. call('GET', p .. 'list'), id)
    return name(id)`,
  ),
  pause: writing(
    "pause",
    `local from = call('GET', p .. 'list')
    local to = from == 'wait' and 'paused' or 'wait'
    if call('EXISTS', p .. from) == 1 then call('RENAME', p .. from, p .. to) end
    call('SET', p .. 'list', to)
    return to`,
  ),
  /** Reads one hash and writes the other: two at once are a write skew, unless reads are validated. */
  shift: writing(
    "shift",
    `local own, other = p .. 'shift:' .. ARGV[5], p .. 'shift:' .. (ARGV[5] == 'a' and 'b' or 'a')
    local was, covered = call('HGET', own, 'on'), call('HGET', other, 'on')
    call('HSET', own, 'on', (was == '1' and covered == '1') and 0 or 1)
    return was .. covered`,
  ),
} as const;

export type Action = keyof typeof WRITING_SCRIPTS;

const COUNTS = `local list = call('GET', p .. 'list')
local added, finished = tonumber(call('GET', p .. 'added')), tonumber(call('GET', p .. 'finished'))
local problems = {}
local function expect(isTrue, problem) if not isTrue then problems[#problems + 1] = problem end end
expect(call('EXISTS', p .. (list == 'wait' and 'paused' or 'wait')) == 0, 'there are two lists')
local counts = {call('LLEN', p .. list), call('SCARD', p .. 'active'), call('ZCARD', p .. 'done')}
expect(counts[1] + counts[2] + counts[3] == added, table.concat(counts, ' + ') .. ' jobs of ' .. added)
expect(counts[3] == finished and call('HLEN', p .. 'results') == finished, 'not ' .. finished .. ' results')
expect(call('HGET', p .. 'shift:a', 'on') + call('HGET', p .. 'shift:b', 'on') > 0, 'no shift is on')
`;

const PLACES = `local places = {call('LRANGE', p .. list, 0, -1), call('SMEMBERS', p .. 'active'), call('ZRANGE', p .. 'done', 0, -1)}
local seen = {}
for place, ids in ipairs(places) do
  expect(#ids == counts[place], #ids .. ' jobs where ' .. counts[place] .. ' are counted')
  for i, id in ipairs(ids) do
    ids[i] = name(id)
    expect(not seen[id], ids[i] .. ' is there twice')
    seen[id] = true
  end
end
for _, job in ipairs(places[2]) do expect(call('EXISTS', p .. 'job:' .. job) == 1, job .. ' has no token') end
`;

/** Read-only, of counts alone. Returns problems, and the counts of added and of finished jobs. */
export const COUNT = `${HEAD}${COUNTS}return {problems, added, finished}`;

/** The same, of all jobs. */
export const AUDIT = `${HEAD}${COUNTS}${PLACES}return {problems, added, finished}`;

/** Returns problems, the jobs in each place, the number of events, and the journals that are its keys. */
export const DUMP = `${HEAD}${COUNTS}${PLACES}local journals = {}
for i, key in ipairs(KEYS) do journals[i] = call('LRANGE', key, 0, -1) end
return {problems, places, call('XLEN', p .. 'events'), journals}`;
