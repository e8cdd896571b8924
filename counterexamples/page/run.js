// The state space in the page, and the run that the reader has selected.
//
// States refer to local states, messages and actions by their indices in tables. A page served by `everyway explore`
// requests further states from the server.

const packed = document.getElementById('data').textContent.trim()
const bytes = Uint8Array.from(atob(packed), (character) => character.charCodeAt(0))
const unpacked = new Blob([bytes]).stream().pipeThrough(new DecompressionStream('deflate'))
/** The data of each check. Only the page of an automatic search has several: one for each of its runs. */
const checks = await new Response(unpacked).json()

const NEVER = -1, UNKNOWN = -2, REACHED = -3

/** The data of the selected check, the names of its nodes, and the index of each name. */
let data, names, place

function useCheck(check) {
  data = check
  names = data.nodes.map((node) => node.id)
  place = Object.fromEntries(names.map((name, position) => [name, position]))
}

/** Return whether the page has other steps than those of the runs that were found. */
const hasAlternatives = (check = data) => !check.isTimed && !check.isAbridged

/** The index of the selected promise. */
let tab = 0
/** The run that is shown: its initial state, and for each step its index among the steps enabled in its state. */
let start = 0, taken = []
/** Whether the reader has chosen that run. It then stays when another promise is selected. */
let isOwn = false
/** The number of the selected step, which may be in the continuation; 0 is the initial state. */
let position = 0

/** The words for the digits of a state's `up`. */
const STATUS = ['down', 'up', 'paused']

const promise = () => data.tabs[tab]

/** Return the length of the shortest path from a state to a violation, or NEVER, or UNKNOWN. At a goal: REACHED. */
const distance = (number) => data.distances[data.states[number][3]][tab]

function stateOf(number) {
  const [locals, up, flying, , sides, next, reasons, cutOff] = data.states[number]
  const reason = reasons && reasons[tab] !== undefined ? data.strings[reasons[tab]] : ''
  return { number, locals, up, flying, cutOff, sides, next, reason, distance: distance(number) }
}

const NO_TRAFFIC = [[], null, 0, [], [], [], []]

function actionOf(number) {
  const [kind, node, story, note, isFault, crashed, traffic = NO_TRAFFIC, writes = [], code = null, event = '', byOutage, link = null] = data.actions[number]
  const [expired, taken, isKept, copies, sent, forgotten, vanished] = traffic
  return {
    kind, effects: data.effects[kind], node, story, note, isFault: Boolean(isFault), crashed: Boolean(crashed), writes, event, byOutage, link,
    traffic: { expired, taken, isKept, copies, sent, forgotten, vanished }, code: code && { word: code[0], tone: code[1] }, source: code?.[2] ?? '',
  }
}

function messageOf(number) {
  const [from, to, label, shortLabel, queue, ends] = data.messages[number]
  return { from, to, label, shortLabel, queue, ends }
}

/** Return the state of one node, or of all variables where there are no nodes. */
function localOf(state, at) {
  const [word, tone, values, phase, workers = []] = data.locals[at].states[state.locals[at]]
  return { word, tone, values, phase, workers }
}

/** Return what happens after the run that was found, if it ends in a trap: each step's index and description. */
const continuation = () => (isOffTrace() ? [] : promise().continuation ?? [])

/** Return the number of steps before the loop, or before the round of a stall; null if there is neither. */
const repeatsAfter = () => promise().loop ?? promise().roundAfter ?? null

/** Whether the reader has asked for all steps of a run that has one row for each call. */
let showsAllSteps = false

/** Return the rows of the run that was found, as `runs/call_rows.py` has chosen them; null if each step has its own. */
const callRows = () => (showsAllSteps || isOffTrace() ? null : promise().callRows ?? null)

/** Return whether a step is silent or folded. The selected step always has a row. */
const isRowless = (number) => callRows() !== null && number !== position && !(number in callRows().steps)

/** Return the text of the fold that begins with a step, if there is one. */
const foldAt = (number) => isRowless(number) && callRows().folds[number]

/** Return a step as its row tells it. `cited` replaces the source line there. */
function asRow(step) {
  const [story, word, cited] = callRows()?.steps[step.number] ?? []
  return story ? { ...step, story, cited, code: { tone: 'near', ...step.code, word } } : step
}

/** Return the states that the reader's run visits, and its steps, followed by those of its continuation. */
function currentRun() {
  let here = stateOf(start)
  const visited = [here], steps = []
  for (const [edge, story] of [...taken.map((edge, at) => [edge, promise().stories?.[at]]), ...continuation()]) {
    const [action, target, breaks] = here.next[edge]
    const after = stateOf(target)
    if (breaks?.includes(tab)) after.distance = 0
    steps.push(asRow({ ...actionOf(action), ...(story && { story }), number: steps.length + 1, before: here, after }))
    visited.push(after)
    here = after
  }
  return { visited, steps }
}

/** Return the index of each step that has a row: those of the run, and those of its continuation. */
const route = () => [...taken, ...continuation().map(([edge]) => edge)]

const isOffTrace = () => start !== promise().start || taken.length !== promise().taken.length || taken.some((edge, at) => edge !== promise().taken[at])

/** Return the number of leading steps that the reader's run shares with the run that was found. */
function commonSteps() {
  const found = promise().taken
  let same = 0
  while (start === promise().start && same < taken.length && taken[same] === found[same]) same++
  return same
}

/** Return the distance to a violation after a step; 0 if the step itself violates a step property. */
const distanceAfter = ([, target, breaks]) => (breaks?.includes(tab) ? 0 : distance(target))

/**
 * A way out is a step after which no violation is reachable. Faults and deliveries to a crashed node do not count,
 * because they only use up the fault budget or a message.
 */
const isWayOut = (step) => distanceAfter(step) === NEVER && !consumesFault(actionOf(step[0]))
const consumesFault = ({ effects, isFault }) => isFault || (effects.consumes && !effects.delivers)

/** Return the ways out that are alternatives to a step of the run. In a timed check they are given as text. */
function waysOut(visited, at) {
  if (promise().ways.length) return isOffTrace() ? [] : promise().ways[at]
  const here = visited[at]
  if (at >= taken.length || here.distance === NEVER || !here.next) return []
  return here.next.filter((step, edge) => edge !== taken[at] && step[1] !== here.number && isWayOut(step))
}

/**
 * Return the messages of a run, each with the step that sent it and the step that delivered or lost it.
 *
 * This compares no messages: each step's `traffic` says which one it means, by a queue and a position. See
 * `runs/traffic.py`, and `runs/message_log.py`, which numbers the messages of a trace in the same way.
 */
function messagesIn(steps) {
  const queues = new Map(), found = []
  const queueAt = (queue) => queues.get(queue) ?? queues.set(queue, []).get(queue)
  const add = (message, sent, isCopy) => found[found.push({ ...message, number: found.length, sent, isCopy, end: 0, fate: '' }) - 1]
  const enqueue = (item, queue, position) => queueAt(queue).splice(position ?? Infinity, 0, Object.assign(item, { queue }))
  const dequeue = (queue, position) => queueAt(queue).splice(position, 1)[0]
  const send = ([message, position], sent, isCopy) => enqueue(add(messageOf(message), sent, isCopy), messageOf(message).queue, position)

  for (const message of stateOf(start).flying) send([message], 0, false)
  for (const { number, effects, traffic, crashed, byOutage } of steps) {
    const finish = (item, fate) => Object.assign(item, { end: number, fate })
    for (const [before, after] of traffic.expired) {
      for (const item of queueAt(before).splice(0)) enqueue(item, after)
      queueAt(after).sort((a, b) => a.number - b.number)
    }
    if (effects.consumes) {
      const [queue, position] = traffic.taken, first = queueAt(queue)[position]
      // A set network may deliver a message again; draw that as a copy of the first.
      const isAgain = effects.delivers && first.end > 0
      const item = isAgain ? add(first, first.sent, true) : dequeue(queue, position)
      if (effects.delivers && traffic.isKept && !isAgain) enqueue(item, queue)
      finish(item, effects.delivers ? '' : byOutage ? 'dropped' : 'lost')
    }
    for (const copy of traffic.copies) send(copy, number, true)
    for (const message of traffic.sent) send(message, number, false)
    for (const [queue, position, after] of traffic.forgotten) enqueue(dequeue(queue, position), after)
    for (const [queue, position, isAnswer] of traffic.vanished) {
      // The words are those of `describe_fate` in `stopped.py`.
      const item = dequeue(queue, position)
      if (isAnswer) finish(item, data.isTimed && crashed ? 'discarded' : 'too late')
      else finish(item, data.isTimed ? 'merged' : 'lost')
    }
  }
  return found
}

/** Return whether a message is undelivered, and a state separates it from its receiver. */
const isCutOff = (item, state) => !item.end && state.cutOff.map(messageOf).some(({ from, to }) => from === item.from && to === item.to)

/**
 * Assign tracks as `layout.py` does: among the messages on one side of a lifeline, the first to arrive gets the
 * outermost track, so that it crosses no other.
 */
function withTracks(messages) {
  const busy = {}
  for (const item of messages.filter((one) => one.end > one.sent).sort((a, b) => b.end - a.end)) {
    const { from, to } = item
    item.side = place[to] >= place[from] ? 1 : -1
    const beside = (busy[`${from} ${item.side}`] ??= [])
    item.track = 0
    while (beside.some((one) => one.track === item.track && one.sent < item.end && item.sent < one.end)) item.track++
    beside.push(item)
  }
  return messages
}

/** Return the server's response to a request. The message of an error is meant for the reader. */
async function request(path, query) {
  const response = await fetch(`${path}?${new URLSearchParams({ token: data.live, ...query })}`).catch(() => null)
  if (response?.ok) return response
  if (response?.status === 500) throw new Error(await response.text())
  throw new Error('The server of this page does not answer. Run “everyway explore” again, and open its new address.')
}

/**
 * Request the steps out of a state from the server, unless the page has them. The page says how many rows of each
 * table it has, because the server also serves other tabs.
 */
async function fetchSteps(number) {
  if (!data.live || data.states[number][5]) return
  const tables = [data.strings, data.messages, data.actions, data.distances, ...data.locals.map(({ states }) => states)]
  const known = tables.map((table) => table.length)
  const answer = await request('/more', { state: number, known: known.join('.') })
  const more = await answer.json()
  const added = [more.strings, more.messages, more.actions, more.distances, ...more.locals]
  // Another answer may have added some of these rows in the meantime.
  tables.forEach((table, at) => table.push(...added[at].slice(table.length - known[at])))
  for (const [state, row] of Object.entries(more.states)) {
    if (!data.states[state]?.[5]) data.states[state] = row
  }
}

/** Load the states of a run, and return as many of its steps as exist. */
async function follow(first, edges) {
  let number = first
  await fetchSteps(number)
  for (const [at, edge] of edges.entries()) {
    number = data.states[number][5][edge]?.[1]
    if (number === undefined) return edges.slice(0, at)
    await fetchSteps(number)
  }
  return edges
}
