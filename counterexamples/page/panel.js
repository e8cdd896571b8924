// The step descriptions beside the diagram, and the panel with the details of the selected step.

/** Return a step as a sentence, the node's name in bold type. */
function storyOf(step) {
  const { story } = step, node = step.cited === undefined ? step.node : names.find((name) => story.split(/[ :]/)[0] === name)
  return node && [' ', ':'].some((after) => story.startsWith(node + after)) ? [el('b', {}, node), story.slice(node.length)] : [story]
}

const counted = (number, noun) => `${number.toLocaleString('en')} ${noun}${number === 1 ? '' : 's'}`

/**
 * Return the values of a node's fields, or of the variables, by field. If a process has several workers, each is a
 * further part with its own fields.
 */
function partsOf(state, at) {
  const { values, workers } = localOf(state, at), name = names[at] ?? 'shared'
  const fields = data.locals[at].fields.map((field, column) => [field, values[column]])
  return [
    { name, values: new Map(fields.filter(([field]) => !(field in (workers[0] ?? {})))) },
    ...workers.map((own, number) => ({ name: `${name} (worker ${number + 1})`, values: new Map(Object.entries(own)) })),
  ]
}

/** Return a field's value in a part of a node. A worker that a state does not list is the only one, or is free. */
function valueIn(state, at, part, field) {
  const { values, workers } = localOf(state, at), column = data.locals[at].fields.indexOf(field)
  if (part < 2) return values[column]
  return workers[part - 1]?.[field] ?? data.locals[at].states[0][2][column]
}

/** Return the fields that a step changed: the node or its worker, the field, its old and its new value. */
function changesOf(step) {
  const found = []
  data.locals.forEach((_, at) => {
    const wasUp = step.before.up[at], isUp = step.after.up[at]
    if (names.length && wasUp !== isUp) found.push([names[at], '', STATUS[wasUp], STATUS[isUp]])
    const [before, after] = [step.before, step.after].map((state) => partsOf(state, at))
    for (const [part, { name, values }] of (after.length > before.length ? after : before).entries()) {
      for (const field of values.keys()) {
        const [then, now] = [step.before, step.after].map((state) => valueIn(state, at, part, field))
        if (then !== now) found.push([name, field, then, now])
      }
    }
  })
  return found
}

function drawStory(visited, steps) {
  const { exit, specification, loop, read = [], stepNotes = {} } = promise()
  const isFound = !isOffTrace(), stopped = stoppedIn(steps)
  const roomBelow = (number) => BAR_LABEL_HEIGHT * barsFrom(number).length + STOPPED_HEIGHT * stopped.filter(([step]) => step === number).length
  $('story').style.paddingTop = `${roomBelow(0)}px`
  $('story').replaceChildren(...steps.map((step, at) => {
    if (isRowless(step.number)) return rowlessItem(step.number)
    const source = step.cited ?? step.source
    const ways = waysOut(visited, at).length, isNow = step.number === position
    const changes = names.length ? [] : changesOf(step).sort((a, b) => read.includes(b[1]) - read.includes(a[1]))
    // A write of the value that was there already is listed only where it is blamed.
    const blamed = (isFound && promise().blamedWrites[at]) || []
    const note = isFound && stepNotes[step.number]
    const writes = names.length ? [...blamed.filter((write) => !step.writes.includes(write)), ...step.writes] : []
    const isRepeated = !names.length && isFound && repeatsAfter() !== null && at >= repeatsAfter()
    const padding = `padding-block:${ruleHeight(step.number)}px ${roomBelow(step.number)}px`
    const classes = ['row', isNow && 'now', step.number > position && 'later', source && 'code', isRepeated && 'repeats', note && 'marked', !names.length && isFound && promise().rings.some(([row]) => row === step.number) && 'blamed'].filter(Boolean)
    return el('li', { class: classes.join(' '), style: padding },
      at > 0 && at === taken.length && el('p', { class: 'divider' }, data.continuationHeading),
      el('button', { class: 'pick', 'aria-current': isNow && 'step', onclick: () => go(step.number) },
        el('span', { class: 'number' }, String(step.number)),
        el('span', { class: 'text' }, el('span', { class: 'say' }, storyOf(step)), note && el('span', { class: 'say reason' }, note), source !== '' && el('code', { class: 'source' }, source)),
        writes.length > 0 && el('span', { class: 'writes' }, writes.map((write) => el('span', { class: blamed.includes(write) && (note ? 'blamed' : 'written') }, write))),
        !names.length && el('span', { class: 'changes' }, changes.map(([, field, then, now]) => el('span', {}, field, ' ', el('s', {}, then), ' ', el('b', {}, now)))),
        isRepeated && at === repeatsAfter() && el('span', { class: 'again' }, loop === null ? 'repeats' : 'repeats forever')),
      note && names.length > 0 && el('p', { class: 'reason below', 'aria-hidden': 'true' }, note),
      ways > 0 && el('button', {
        class: exit && exit[0] === step.number && isFound ? 'ways last' : 'ways', onclick: () => go(at, true),
        'aria-label': `${counted(ways, 'safe alternative')} to step ${step.number}`,
      }, el('span', {}, String(ways))),
      isFound && specification[step.number] && el('span', { class: 'specification' }, specification[step.number]))
  }))
  $('story').style.paddingBottom = `${ruleHeight(steps.length + 1)}px`
  $('end').replaceChildren(verdictOn(visited), ...(isFound ? conclusion() : []))
}

/** Return the item of a step without a row, which has no height unless it begins a fold. */
function rowlessItem(number) {
  const fold = foldAt(number), isFirstLater = number > 1 && number === taken.length + 1
  return el('li', { class: 'rowless', style: 'padding-block:0px 0px', role: !fold && !isFirstLater && 'presentation' },
    isFirstLater && el('p', { class: 'divider' }, data.continuationHeading),
    fold && el('button', { class: 'pick fold', onclick: toggleSteps }, el('span', { class: 'text say' }, fold)))
}

/** Return the values that break the promise, and how the run goes on if it ends in a trap. */
function conclusion() {
  const { notes, ending } = promise()
  return [ending, ...notes].filter(Boolean).map((note) => el('p', { class: 'note' }, note))
}

const violationIcon = () => (promise().mark === '!' ? 'exclamation' : 'cross')

const hasNoSteps = (state) => hasAlternatives() && state.next && !state.next.length

function verdictOn(visited) {
  const { kind, title, outcome, name } = promise(), end = visited[taken.length]
  if (!isOffTrace() && taken.length && outcome === 'unknown') return el('p', { class: 'end' }, icon('question'), title)
  if (!isOffTrace() && taken.length) return el('p', { class: outcome === 'violated' ? 'end bad' : 'end good' }, icon(outcome === 'violated' ? violationIcon() : 'tick'), title)
  const broken = visited.find((state) => state.distance === 0)
  if (broken) return el('p', { class: 'end bad' }, icon(violationIcon()), broken.reason || `“${name}” is violated.`)
  if (visited.some((state) => state.distance === REACHED)) return el('p', { class: 'end good' }, icon('tick'), `“${name}” is reached.`)
  if (data.isTimed) return el('p', { class: 'end' }, 'The check found no run for this promise.')
  if (end.distance === NEVER && outcome === 'violated') return el('p', { class: 'end good' }, icon('tick'), `Avoided: from here “${name}” cannot be violated.`)
  if (hasNoSteps(end)) return el('p', { class: 'end' }, 'The run ends here.')
  return el('p', { class: 'end' }, kind === 'over time' ? 'Continue: choose what happens next.' : 'Choose what happens next.')
}

/** Return the status of the promise in the selected state. */
function statusOf(state) {
  const { kind, loop, outcome, title } = promise()
  const isFound = !isOffTrace() && taken.length > 0, isEnd = isFound && position >= taken.length
  const left = counted(taken.length - position, 'step')
  const say = (mark, words, tone = '') => el('p', { class: `fate ${tone}` }, icon(mark), words)
  if (state.distance === 0 || (isEnd && loop === null && outcome === 'violated')) return say(violationIcon(), state.reason || (isOffTrace() ? `“${promise().name}” is violated` : title), 'bad')
  if (state.distance === REACHED) return say('tick', 'Reached', 'good')
  if (state.distance === NEVER) return say('tick', outcome === 'violated' ? 'Safe: no violation is reachable from here' : 'It holds on every path from here', 'good')
  if (state.distance !== UNKNOWN) return say('clock', `Not violated yet; a violation is ${counted(state.distance, 'step')} away`)
  if (isFound && kind === 'possible') return isEnd ? say('tick', 'Reached', 'good') : say('clock', `Reached in ${left}`)
  if (isFound && loop === taken.length) return say('clock', isEnd ? 'The run may end here' : `The run may end in ${left}`)
  if (isFound && loop !== null) return say('clock', position > loop ? `In the loop: after step ${taken.length} comes step ${loop + 1}` : 'Before the loop')
  if (isFound && outcome === 'violated') return say('clock', `Not violated yet; this run violates it in ${left}`)
  if (kind === 'possible' && outcome !== 'unknown') return outcome === 'holds' ? say('clock', 'Some run from the start reaches this goal') : say(violationIcon(), 'No run reaches this goal', 'bad')
  if (outcome === 'holds') return say('tick', kind === 'over time' ? 'It holds on every fair run' : 'It holds on every run', 'good')
  return say('question', 'Not computed whether a violation is reachable from here')
}

function badgeOf(step) {
  const { distance, isFault } = step
  if (distance === NEVER && consumesFault(step)) return el('span', { class: 'badge' }, isFault ? 'uses up a fault' : 'message lost')
  if (distance === NEVER) return el('span', { class: 'badge good' }, 'avoids it')
  if (distance === 0) return el('span', { class: 'badge bad' }, 'violates it')
  if (distance === REACHED) return el('span', { class: 'badge good' }, 'reaches it')
  return distance === UNKNOWN ? null : el('span', { class: 'badge' }, `${counted(distance, 'step')} from a violation`)
}

const MAX_OPTIONS = 9  // one for each key
let showsAllOptions = false

/**
 * Return the steps enabled in a state, with the one that was taken first, and the number of steps that change nothing.
 */
function optionsIn(here) {
  const own = route()[position]
  const all = (here.next || []).map((step, edge) => ({ ...actionOf(step[0]), target: step[1], edge, distance: distanceAfter(step) }))
  // If the run visits a state twice, the state lists both steps. Under time bounds, only one may be possible now.
  if (!hasAlternatives()) return { options: all.filter((one) => one.edge === own), idle: 0 }
  const options = all.filter((one) => one.target !== here.number || one.edge === own)
  const rank = (one) => (one.edge === own ? -9 : consumesFault(one) ? 5 : one.distance === NEVER ? -1 : one.distance === 0 ? 0 : 1)
  return { options: options.sort((a, b) => rank(a) - rank(b)), idle: all.length - options.length }
}

/** Return where to find what an abridged run lacks. */
function referralToCommand() {
  const [lack, offer] = data.isTimed
    ? ['With time bounds, you cannot choose other steps.', 'This check looks for steps that would avoid the violation:']
    : ['To keep this file small, it has no alternative steps for this run.', 'This check has them:']
  if (!data.command) return [el('p', { class: 'small' }, lack)]
  return [el('p', { class: 'small' }, `${lack} ${offer}`), el('code', { class: 'command' }, wordsOf(data.command))]
}

function drawOptions(here) {
  const isBroken = here.distance === 0 || (!isOffTrace() && promise().outcome === 'violated')
  const isOver = isBroken && taken.length > 0 && position >= taken.length && promise().kind !== 'over time'
  if (isOver) return []
  const { options, idle } = optionsIn(here)
  const saving = here.distance > 0 ? options.filter((one) => one.distance === NEVER && !consumesFault(one)).length : 0
  const parts = [el('h3', {}, position < taken.length ? 'What could happen next' : 'What can happen next', saving > 0 && el('span', { class: 'badge good' }, `${counted(saving, 'safe step')}`))]
  if (!here.next && hasAlternatives()) parts.push(el('p', { class: 'small' }, 'This file does not contain the next steps. ', el('code', {}, 'everyway explore'), ' can compute them.'))
  else if (!options.length && hasAlternatives()) parts.push(el('p', { class: 'small' }, 'Nothing: the run ends here.'))
  const shown = showsAllOptions ? options : options.slice(0, MAX_OPTIONS)
  shown.forEach((one, at) => parts.push(el('button', { class: one.edge === route()[position] ? 'next own' : 'next', onclick: () => take(one.edge) },
    at < MAX_OPTIONS && el('kbd', { 'aria-hidden': 'true' }, String(at + 1)),
    el('span', { class: 'what' }, storyOf(one), one.writes.length > 0 && ` (${one.writes.join(', ')})`, one.isFault && el('span', { class: 'tag' }, 'fault'), one.edge === taken[position] && el('span', { class: 'small' }, isOffTrace() ? ' · in your run' : ' · what happened')),
    (here.distance > 0 || (one.distance === REACHED && here.distance !== REACHED)) && badgeOf(one))))
  const words = isOffTrace() ? [] : promise().ways[position] ?? []
  words.forEach((story) => parts.push(el('p', { class: 'way' }, el('b', {}, 'Would avoid it: '), story)))
  if (data.isAbridged) parts.push(...referralToCommand())
  else if (data.isTimed) parts.push(el('p', { class: 'small' }, 'With time bounds, this page has only the runs that the check found. You cannot choose other steps.'))
  if (options.length > shown.length) parts.push(el('button', { class: 'more', onclick: () => { showsAllOptions = true; show(true); $('detail').querySelectorAll('.next')[MAX_OPTIONS].focus() } }, `${options.length - shown.length} more`))
  if (idle) parts.push(el('p', { class: 'small' }, `${idle} more would change nothing.`))
  return parts
}

/** Return a step's changes below the name of their node. Of a mapping, only the changed entries are shown. */
function diffOf(step, changes) {
  return el('div', { class: 'diff' }, changes.map(([node, field, then, now], at) => {
    const entries = then.startsWith('{') ? step.writes.filter((write) => write.startsWith(`${field}[`)) : []
    return [
      names.length > 0 && node !== changes[at - 1]?.[0] && el('h4', {}, node),
      entries.length
        ? entries.map((entry) => el('p', {}, el('span', { class: 'field' }, field), el('mark', {}, entry.slice(field.length))))
        : el('p', {}, el('span', { class: 'field' }, field), ' ', el('s', {}, then), ' ', el('mark', {}, now)),
    ]
  }))
}

function drawDetail(visited, steps) {
  const here = visited[position], step = steps[position - 1]
  const parts = [el('h2', {}, step ? storyOf(step) : 'The start'), statusOf(here)]
  if (step?.source) parts.push(el('code', { class: 'source' }, step.source))
  const isRecorded = !isOffTrace() || position <= commonSteps()
  const time = isRecorded && promise().times?.[position - 1]
  if (time) parts[0].append(withUnitsAttached(`, at ${time}`))
  const lines = isRecorded && promise().lines?.[position - 1]
  if (lines) parts.push(el('code', { class: 'source' }, lines))
  if (data.tabs.length > 1) {
    const judged = data.tabs.map((one, at) => [one, data.distances[data.states[here.number][3]][at]]).filter(([one, fate]) => ['always', 'never'].includes(one.kind) || fate === REACHED)
    parts.push(el('ul', { class: 'kept', 'aria-label': 'Promises in this state' }, judged.map(([one, fate]) => el('li', { class: fate === 0 && 'broken' }, fate === 0 ? '✕ ' : '✓ ', one.name, fate === REACHED && ' (reached)'))))
  }
  if (step) {
    const changes = changesOf(step)
    parts.push(el('h3', {}, 'What changed'), changes.length
      ? diffOf(step, changes)
      : el('p', { class: 'small' }, names.length ? 'No field or variable.' : 'Nothing.'))
    const conditions = (isRecorded && promise().conditions?.[position - 1]) || []
    if (conditions.length) parts.push(el('h3', {}, 'Conditions'), ...conditions.map((condition) => el('code', { class: 'source' }, condition)))
    const isRepeated = promise().loop !== null && !isOffTrace() && position > promise().loop
    const sent = messagesIn(steps).filter((item) => item.sent === position && !item.isCopy)
    if (sent.length) {
      parts.push(el('h3', {}, 'What it sent'), el('table', {}, sent.map((item) => {
        const pending = isRepeated ? 'arrives in the next iteration' : 'in flight'
        const fate = isCutOff(item, visited.at(-1)) ? 'cut off' : pending
        const end = item.end ? el('button', { class: 'more', onclick: () => go(item.end) }, `${item.fate === 'too late' ? 'too late since' : `${item.fate || 'arrives'} in`} step ${item.end}`) : fate
        return el('tr', {}, el('td', {}, item.label), el('td', { class: 'field' }, `to ${item.to}`), el('td', {}, end))
      })))
    }
  }
  const specified = isOffTrace() ? undefined : promise().specification.slice(0, position + 1).findLast(Boolean)
  if (specified) parts.push(el('h3', {}, 'The specification'), el('p', { class: 'small' }, specified))
  parts.push(...drawOptions(here), el('h3', {}, position ? `State after step ${position}` : 'Initial state'), tableOf(here, step))
  if (names.length) parts.push(...networkOf(here, steps.slice(0, position)))
  $('detail').replaceChildren(...parts)
  $('detail').scrollTop = 0
}

/** Return the messages in the network after some steps, grouped as in the terminal. */
function networkOf(here, steps) {
  const flying = here.flying.map(messageOf)
  const undelivered = messagesIn(steps).filter((item) => !item.end).map((item) => {
    // The state knows whose request a call serves. Only the step that sent it knows the times of its deadlines.
    const now = flying.find((one) => one.queue === item.queue) ?? item
    return { ...item, ends: now.ends, label: data.isTimed ? item.label : now.label }
  })
  const groups = [
    ['In flight', undelivered.filter((item) => !isCutOff(item, here))],
    ['Cut off', undelivered.filter((item) => isCutOff(item, here))],
    ['Delivered, and may arrive again', flying.filter((one) => !undelivered.some((item) => item.queue === one.queue))],
  ].filter(([, messages]) => messages.length)
  if (!groups.length) return [el('h3', {}, 'In flight'), el('p', { class: 'small' }, 'No messages.')]
  const rowOf = ({ label, ends }) => el('tr', {}, el('td', {}, label), el('td', { class: 'field' }, ends))
  return groups.flatMap(([heading, messages]) => [el('h3', {}, heading), el('table', {}, messages.map(rowOf))])
}

/** Return a table of the values in a state, for the fields that the promise reads or that change at a node of the same role. */
function tableOf(here, step) {
  const varies = ({ fields, states }, field) => {
    const column = fields.indexOf(field)
    const first = states[0][2][column]
    return states.some(([, , values, , workers = []]) => values[column] !== first || workers.some((own) => (own[field] ?? first) !== first))
  }
  return el('table', {}, data.locals.map((_, at) => partsOf(here, at).map(({ name, values }, part) => {
    const alike = data.locals.filter((_, other) => data.nodes[other]?.role === data.nodes[at]?.role)
    const varied = [...values].filter(([field]) => promise().read?.includes(field) || alike.some((local) => varies(local, field)))
    const isStopped = at < names.length && here.up[at] !== '1'
    const isNew = (field, value) => step && value !== valueIn(step.before, at, part, field)
    return [
      names.length > 0 && varied.length > 0 && el('tr', {}, el('th', { colspan: 2, scope: 'rowgroup' }, name, isStopped && el('span', { class: 'tag' }, STATUS[here.up[at]]))),
      varied.map(([field, value]) => el('tr', {},
        el('td', { class: 'field' }, field), el('td', {}, isNew(field, value) ? el('mark', {}, value) : value))),
    ]
  })))
}

/** Update the controls. They are never replaced, which would end a drag and lose the focus. */
function drawDock() {
  const last = taken.length, atStart = last ? `Start of ${counted(last, 'step')}` : 'The start'
  const count = position > last ? `Step ${position}, after the run` : position ? `Step ${position} of ${last}` : atStart
  $('count').replaceChildren(count, el('i', { class: 'grip' }))
  Object.assign($('slider'), { hidden: !last, max: last, value: position })
  $('back').setAttribute('aria-disabled', position === 0)
  $('forward').setAttribute('aria-disabled', position === route().length)
}
