// The states around the runs, and the run that the reader looks at.
//
// The page holds tables: each state refers to the local states of its nodes, to messages and to actions by their numbers.
// A page that is served by `everyway explore` asks the engine for the steps out of states that it does not hold yet.

const packed = document.getElementById('data').textContent.trim()
const bytes = Uint8Array.from(atob(packed), (character) => character.charCodeAt(0))
const unpacked = new Blob([bytes]).stream().pipeThrough(new DecompressionStream('deflate'))
const data = await new Response(unpacked).json()

const NEVER = -1, UNKNOWN = -2
const names = data.nodes.map((node) => node.id)
const place = Object.fromEntries(names.map((name, position) => [name, position]))

/** The promise that is looked at, by its number among the tabs. */
let tab = 0
/** The steps taken from the start: each is a number among the steps that are possible in its state. */
let taken = []
/** After how many steps the reader looks. */
let position = 0

const promise = () => data.tabs[tab]

/** Return how many steps a state is from breaking the promise at least, NEVER or UNKNOWN. */
const distance = (number) => data.distances[data.states[number][3]][tab]

function stateOf(number) {
  const [locals, up, flying, , sides, next, reasons] = data.states[number]
  const reason = reasons && reasons[tab] !== undefined ? data.strings[reasons[tab]] : ''
  return { number, locals, up, flying, sides, next, reason, distance: distance(number) }
}

function actionOf(number) {
  const [kind, node, story, note, isFault, message, sent, crashed] = data.actions[number]
  return { kind, node, story, note, isFault: Boolean(isFault), message, sent, crashed: Boolean(crashed) }
}

/** Return the state of one node, or of all variables where there are no nodes. */
function localOf(state, at) {
  const [word, tone, values] = data.locals[at].states[state.locals[at]]
  return { word, tone, values }
}

/** Return the states that the reader's run visits, and its steps. */
function currentRun() {
  let here = stateOf(promise().start)
  const visited = [here], steps = []
  for (const edge of taken) {
    const [action, target, breaks] = here.next[edge]
    const after = stateOf(target)
    if (breaks?.includes(tab)) after.distance = 0
    steps.push({ ...actionOf(action), number: steps.length + 1, before: here, after })
    visited.push(after)
    here = after
  }
  return { visited, steps }
}

const isOffTrace = () => taken.length !== promise().taken.length || taken.some((edge, at) => edge !== promise().taken[at])

/** Return after how many steps the reader left the run that was found. */
function commonSteps() {
  const found = promise().taken
  let same = 0
  while (same < taken.length && taken[same] === found[same]) same++
  return same
}

/** The folds that the reader has opened, by their first steps. */
const unfolded = new Set()

/** Return the stretches of a long run that take one row together, as their first and last steps. One that the reader looks into
 * is open, and so is everything on ways of the reader's own. */
const folds = () => (isOffTrace() ? [] : promise().folds.filter(([first, last]) => !unfolded.has(first) && (position < first || position >= last)))

const foldAt = (number) => folds().find(([first, last]) => first <= number && number <= last)

/** Return where each step stands, by its number; the start is row 0. */
function rowsOf(steps) {
  const rows = [0]
  for (const { number } of steps) rows.push(rows.at(-1) + ((foldAt(number)?.[0] ?? number) === number))
  return rows
}

/** Return how near the promise is to breaking after a step; a promise about steps may be broken by the step itself. */
const distanceAfter = ([, target, breaks]) => (breaks?.includes(tab) ? 0 : distance(target))

/** A way out: a step after which the promise can never break. Faults, and messages that come to a node that is down, are
 * none: they save it only by being spent. */
const isWayOut = (step) => distanceAfter(step) === NEVER && !consumesFault(actionOf(step[0]))
const consumesFault = ({ kind, isFault }) => isFault || kind === 'drop'

/** Return the ways out before a step of the run, other than the step that was taken. Under time bounds these are words. */
function waysOut(visited, at) {
  if (promise().ways.length) return isOffTrace() ? [] : promise().ways[at]
  const here = visited[at]
  if (here.distance === NEVER || !here.next) return []
  return here.next.filter((step, edge) => edge !== taken[at] && step[1] !== here.number && isWayOut(step))
}

/** Find for each message of a run the step that sent it and the one that ended it. */
function messagesIn(steps) {
  const waiting = new Map(), found = []
  const send = (message, sent, isCopy) => {
    const item = { message, sent, isCopy, end: 0, isLost: false, isLate: false }
    found.push(item)
    waiting.set(message, [...(waiting.get(message) ?? []), item])
    return item
  }
  for (const message of steps[0]?.before.flying ?? []) send(message, 0, false)
  for (const step of steps) {
    if (step.kind === 'duplication') send(step.message, step.number, true)
    else if (step.message >= 0) {
      const queue = waiting.get(step.message) ?? []
      // On a network that forgets nothing a message may arrive again; then it is a copy of the first.
      const item = queue.find((one) => !one.end) ?? send(step.message, queue[0]?.sent ?? 0, queue.length > 0)
      item.end = step.number
      item.isLost = step.kind === 'loss' || step.kind === 'drop'
    }
    for (const message of step.sent) send(message, step.number, false)
    for (const item of found) {
      // An answer is gone when its caller has hung up.
      if (!item.end && !step.after.flying.includes(item.message)) Object.assign(item, { end: step.number, isLost: true, isLate: true })
    }
  }
  return found
}

/**
 * Give each message that ended a track beside its sender's lifeline, as `layout.py` does: of those that wait at the same
 * side, the one that arrives first has the outermost track, so that it crosses none of the others.
 */
function withTracks(messages) {
  const busy = {}
  for (const item of messages.filter((one) => one.end > one.sent).sort((a, b) => b.end - a.end)) {
    const [from, to] = data.messages[item.message]
    item.side = place[to] >= place[from] ? 1 : -1
    const beside = (busy[`${from} ${item.side}`] ??= [])
    item.track = 0
    while (beside.some((one) => one.track === item.track && one.sent < item.end && item.sent < one.end)) item.track++
    beside.push(item)
  }
  return messages
}

/** Ask the engine for the steps out of a state that the page does not hold. */
async function fetchSteps(number) {
  if (!data.live || data.states[number]?.[5]) return
  const answer = await fetch(`/more?token=${data.live}&state=${number}`)
  const more = await answer.json()
  for (const table of ['strings', 'messages', 'actions', 'distances']) data[table].push(...more[table])
  more.locals.forEach((states, at) => data.locals[at].states.push(...states))
  Object.assign(data.states, more.states)
}
