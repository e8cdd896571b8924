// The space-time diagram: one row per step, one column per node, and messages on tracks beside the lifelines.

const SVG = new Set(['svg', 'g', 'path', 'rect', 'circle', 'text', 'line'])

/** Return text with a no-break space between each number and its unit of time. */
const withUnitsAttached = (text) => text.replace(/(?<=\d) (?=(?:[mµun]?s|min|h)\b)/g, '\u00a0')

/** Create an element. Children are nodes or plain text, so text from a model is never parsed as markup. */
function el(tag, attributes, ...children) {
  const made = SVG.has(tag) ? document.createElementNS('http://www.w3.org/2000/svg', tag) : document.createElement(tag)
  for (const [key, value] of Object.entries(attributes ?? {})) {
    if (key.startsWith('on')) made.addEventListener(key.slice(2), value)
    else if (value !== undefined && value !== null && value !== false) made.setAttribute(key, value === true ? '' : value)
  }
  const shown = children.flat(9).filter((child) => child !== null && child !== undefined && child !== false)
  const isProse = !SVG.has(tag) && !['pre', 'code'].includes(tag)
  made.append(...shown.map((child) => (isProse && typeof child === 'string' ? withUnitsAttached(child) : child)))
  return made
}

/** Return the words of a command line as elements, so that no line ends inside an option. */
const wordsOf = (command) => command.split(' ').map((word, at) => [at > 0 && ' ', el('span', {}, word)])

const $ = (id) => document.getElementById(id)

const ICONS = {
  cross: 'M4 4 16 16M16 4 4 16', tick: 'M3 11 8 16 17 5', left: 'M12.5 4 6.5 10 12.5 16', right: 'M7.5 4 13.5 10 7.5 16',
  exclamation: 'M10 3.5v9M10 16.5v.1',
  clock: 'M10 5v5l3 2M10 2a8 8 0 1 0 .01 0', question: 'M6.5 7.5a3.5 3.5 0 1 1 5 3.2q-1.5 .8 -1.5 2.3M10 16.5v.1',
}
const icon = (name) => el('svg', { viewBox: '0 0 20 20', class: 'icon', 'aria-hidden': 'true' }, el('path', { d: ICONS[name] }))

const isNarrow = () => matchMedia('(max-width: 900px)').matches
const ruler = document.createElement('canvas').getContext('2d')
const FONT = getComputedStyle(document.body).fontFamily

function widthOf(text, size, weight = 400) {
  ruler.font = `${weight} ${size}px ${FONT}`
  return ruler.measureText(text).width
}

/** Shorten text to a width in pixels. The middle is cut, because values usually differ at their ends. */
function shorten(words, width, size, weight) {
  if (widthOf(words, size, weight) <= width) return words
  for (let kept = words.length - 1; kept > 4; kept--) {
    const head = Math.ceil(kept * 0.5), shorter = `${words.slice(0, head)}…${words.slice(head - kept)}`
    if (widthOf(shorter, size, weight) <= width) return shorter
  }
  return words.length > 4 ? `${words.slice(0, 3)}…` : words
}

/** Return text as one line of a width in pixels, or else as two, of which the second may be shortened. */
function inTwoLines(text, width, size, weight) {
  const first = withUnitsAttached(text).split(' '), second = []
  while (first.length > 1 && widthOf(first.join(' '), size, weight) > width) second.unshift(first.pop())
  // The last words say what happens, as in "never sent". Shortening them could reverse the meaning.
  while (second.length > 2 && widthOf(second.join(' '), size, weight) > width) first.push(second.shift())
  return [first, second].filter((words) => words.length).map((words) => shorten(words.join(' '), width, size, weight))
}

/** Drop the last fields of a message's label until it fits a width in pixels. The step's description has them all. */
function withoutFields(words, width, size) {
  const parts = words.split(/ (?=\w+=)/)
  while (parts.length > 1 && widthOf(parts.join(' '), size) > width) parts.pop()
  return parts.join(' ')
}

/** Set the widths of the columns for the current screen, and return them. */
function placeColumns(visited, steps) {
  const hasWaysOut = steps.some((_, at) => waysOut(visited, at).length > 0)
  const narrow = isNarrow(), available = $('run').clientWidth
  const margin = hasWaysOut ? (narrow ? 30 : 56) : 6
  const specification = !narrow && !isOffTrace() && promise().specification.some(Boolean) ? 156 : 0
  const written = steps.flatMap((step) => step.writes).map((write) => widthOf(write, narrow ? 11 : 13, 650) + 22)
  // With many nodes, shrink the step descriptions, the changes and the columns in this order, and then scroll.
  const widestName = Math.max(1, ...names.map((one) => widthOf(one, 100, 700))), nameWidth = widestName * 0.11 + 12
  const least = narrow ? 47 : Math.max(82, nameWidth), wanted = Math.min(330, available * 0.36), leastText = narrow ? 34 : 200
  const fixed = margin + specification + (repeatsAfter() !== null && !isOffTrace() ? 16 : 0)
  const leastVariables = narrow ? 70 : 110, spare = available - fixed - leastText - least * names.length
  const variables = written.length ? Math.min(Math.max(leastVariables, Math.min(spare, Math.max(...written))), available * 0.26) : 0
  const right = fixed + variables
  const text = narrow ? leastText : Math.max(leastText, Math.min(wanted, available - right - least * names.length))
  const share = (available - text - right) / Math.max(names.length, 1)
  const column = share >= Math.max(68, nameWidth) ? share : Math.max(share, least)
  const grid = {
    narrow, text, margin, right, column, variables, hasWaysOut, size: narrow ? (column < 62 ? 10 : 11) : 12.5,
    width: text + right + column * names.length,
    x: (at) => text + column * (at + 0.5),
  }
  const name = Math.max(10, Math.min(narrow ? 14 : 16, (100 * (column - (narrow ? 6 : 12))) / widestName))
  const sizes = { name, row: narrow ? 56 : steps.length > 12 ? 46 : 48, text, chip: grid.size, ways: margin, variables, beyond: margin + specification }
  for (const [key, pixels] of Object.entries(sizes)) document.documentElement.style.setProperty(`--${key}`, `${pixels}px`)
  $('run').classList.toggle('scrolls', grid.width > $('run').clientWidth + 1)
  $('rows').style.width = $('lanes').style.width = names.length ? `${Math.max(grid.width, $('run').clientWidth)}px` : ''
  return grid
}

/** Return the vertical coordinates of the diagram. Rows grow with their text, so they are measured once it is there. */
function measureRows() {
  const items = [...$('story').children]
  const bottoms = [items[0]?.offsetTop ?? 0, ...items.map((item) => item.offsetTop + item.offsetHeight)]
  // On phones a source line stands below the mark.
  const middles = [0, ...items.map((item) => {
    const button = item.querySelector('.pick')
    if (!button) return item.offsetTop + item.offsetHeight
    return item.offsetTop + button.offsetTop + (isNarrow() ? 33 : button.offsetHeight / 2)
  })]
  const paddings = [$('story').style.paddingTop, ...items.map((item) => item.style.paddingBlockEnd)].map(parseFloat)
  return {
    bottom: bottoms.at(-1), y: (number) => middles[number], below: (number) => bottoms[number],
    underneath: (number) => bottoms[number] - paddings[number],  // where the lines below a step begin
  }
}

function drawPicture(visited, steps, grid) {
  $('lanes').hidden = !names.length
  $('lanes').replaceChildren(
    ...data.nodes.map((node, at) => el('div', { class: 'lane', style: `left:${grid.x(at)}px;width:${grid.column - 4}px` }, el('b', {}, node.id), el('span', {}, [node.role, promise().roles?.[node.id]].filter(Boolean).join(': ')))),
    ...(grid.variables ? [el('div', { class: 'writes-head' }, data.writesHeading)] : []),
    ...(grid.hasWaysOut ? [el('div', { class: 'ways-head' }, 'ways to', el('br'), 'avoid it')] : []))
  if (!names.length) return $('picture').replaceChildren()

  const reach = {}
  const marks = marksOf(steps, grid, reach), sides = partitionSidesOf(steps, grid)
  $('picture').replaceChildren(
    ...sides.map(([area]) => area), ...loopOf(steps, grid), ...barsOf(grid), ...lifelinesOf(visited, steps, grid),
    ...linksOf(steps, grid), ...messagesOf(steps, grid, reach), ...stoppedOf(steps, grid), ...marks, ...notesOf(steps, grid), ...rulesOf(grid),
    ...sides.map(([, label]) => label), ...barLabelsOf(grid),
    ...(position < steps.length
      ? [el('rect', { class: position < taken.length ? 'veil' : 'veil thin', x: grid.text - 5, y: grid.below(position), width: grid.width - grid.text - grid.right + 9, height: grid.bottom - grid.below(position) + 2 })]
      : []))
}

/** Return a shaded area and a label for each side of each partition, from the split until it heals. */
function partitionSidesOf(steps, grid) {
  const found = []
  for (let first = 0, last; first < steps.length; first = last) {
    const { sides } = steps[first].after
    for (last = first + 1; last < steps.length && steps[last].after.sides === sides;) last++
    if (!sides) continue
    const groups = sides.split('|').map((side) => side.split(' '))
    const sideOf = (node) => groups.findIndex((side) => side.includes(names[node]))
    for (let node = 0, left = 0; node < names.length; node++) {
      if (node + 1 < names.length && sideOf(node + 1) === sideOf(left)) continue
      const x = grid.x(left) - grid.column / 2 + 4, y = grid.below(first) + 4, width = grid.column * (node - left + 1) - 8
      const members = groups[sideOf(left)], isWhole = members.length < 2 || widthOf(members.join(' '), 12, 700) <= width - 12
      const label = shorten(isWhole ? members.join(' ') : `${names[left]} +${members.length - 1}`, width - 8, 12, 700)
      found.push([
        el('rect', { class: sideOf(left) ? 'island other' : 'island', x, y, width, height: grid.below(last) - y - 2, rx: 8 }),
        el('text', { class: 'label cut side', x: x + 6, y: y + 14 }, label),
      ])
      left = node + 1
    }
  }
  return found
}

/** Return a dotted arrow for each link that is cut or heals, from its sender to its receiver; crossed out if cut. */
function linksOf(steps, grid) {
  return steps.filter((step) => step.link).flatMap((step) => {
    const [start, end] = step.link.map((name) => grid.x(place[name]))
    const turn = Math.sign(end - start), y = grid.y(step.number), kind = step.isFault ? 'link cut' : 'link'
    const cross = step.isFault ? `M${end - turn * 40 - 5} ${y - 5}l10 10m0 -10l-10 10` : ''
    return [
      el('path', { class: `${kind} dotted`, d: `M${start + turn * 6} ${y}H${end - turn * 8}` }),
      el('path', { class: kind, d: `M${end - turn * 14} ${y - 5}l${turn * 8} 5l${-turn * 8} 5${cross}` }),
      el('text', { class: step.isFault ? 'label lost' : 'label cut', x: end - turn * 18, y: y - 9, 'text-anchor': turn > 0 ? 'end' : 'start' }, step.isFault ? 'link cut' : 'link healed'),
    ]
  })
}

/** Return a dashed box around the loop of a lasso, with an arrow back to its first step. */
function loopOf(steps, grid) {
  const loop = repeatsAfter()
  if (loop === null || loop >= steps.length || isOffTrace()) return []
  const top = grid.below(loop) + 2, x = grid.width - grid.right
  return [
    el('rect', { class: 'loop', x: grid.text + 2, width: x - grid.text - 2, y: top, height: grid.bottom - top, rx: 10 }),
    el('path', { class: 'back', d: `M${x} ${grid.bottom - 16}h8q7 0 7 -7V${top + 23}q0 -7 -7 -7h-3` }),
    el('path', { class: 'back-tip', d: `M${x + 1} ${top + 16}l8 -5v10z` }),
  ]
}

/** Return the rules at which time advances in the run that was found, by the numbers of the steps below them. */
const timeRules = () => (isOffTrace() ? {} : promise().rules ?? {})
const ruleHeight = (number) => (number in timeRules() ? 24 : 0)
const ruleY = (grid, number) => grid.below(number - 1) + ruleHeight(number) / 2
const barX = (grid, node) => (node ? grid.x(place[node]) : grid.text + 8)

/** Return each rule with its time. */
function rulesOf(grid) {
  return Object.entries(timeRules()).flatMap(([number, [time, isLong]]) => {
    const y = ruleY(grid, number)
    return [
      el('path', { class: isLong ? 'rule long' : 'rule', d: `M${widthOf(time, 12, 700) + 14} ${y}H${grid.width - grid.margin}` }),
      el('text', { class: 'label time', x: 6, y: y + 4 }, time),
    ]
  })
}

/** Return the timers of a timed run's race. */
const bars = () => (isOffTrace() ? [] : promise().bars ?? [])
const barsFrom = (number) => bars().filter(([, first]) => first === number)
const BAR_LABEL_HEIGHT = 24

function barsOf(grid) {
  return bars().map(([node, first, last, , tone, width]) => el('path', {
    class: 'bar', stroke: `var(--${tone}-edge)`, 'stroke-width': width,
    d: `M${barX(grid, node)} ${grid.y(first) + 8}V${(grid.y(last) ?? grid.bottom) - 8}`,
  }))
}

/** Return the label of each bar, on a line of its own below the step that starts it. A plate hides the lines behind it. */
function barLabelsOf(grid) {
  return bars().map((bar) => {
    const [node, first, , text, tone] = bar, label = shorten(text, grid.width - grid.right - grid.text - 8, 12, 700)
    const width = widthOf(label, 12, 700) + 8, x = within(grid, barX(grid, node), width)
    const top = grid.underneath(first) + BAR_LABEL_HEIGHT * barsFrom(first).indexOf(bar)
    return el('g', { class: 'bar-label' },
      el('rect', { x: x - width / 2, y: top, width, height: 16, rx: 4, fill: `var(--${tone}-fill)` }),
      el('text', { x, y: top + 12, fill: `var(--${tone}-ink)` }, label))
  })
}

/** Lifelines have the colour of the node's state; they are dotted while it is down, and dashed while it is paused. */
function lifelinesOf(visited, steps, grid) {
  const found = []
  for (let node = 0; node < names.length; node++) {
    let since = 0
    const add = (last, isEnd) => {
      const state = visited[since], isUp = state.up[node] === '1'
      found.push(el('line', {
        class: `life ${STATUS[state.up[node]]}`, x1: grid.x(node), x2: grid.x(node), y1: since ? grid.y(since) : 2,
        y2: isEnd ? grid.bottom : grid.y(last), stroke: isUp ? `var(--${localOf(state, node).tone}-edge)` : undefined,
      }))
      since = last
    }
    for (let row = 1; row <= steps.length; row++) {
      const now = visited[row], before = visited[row - 1]
      if (now.locals[node] !== before.locals[node] || now.up[node] !== before.up[node]) add(row, false)
    }
    add(steps.length, true)
  }
  return found
}

/** Return the centre nearest to `x` at which something of this width stays within the nodes' columns. */
const within = (grid, x, width) => Math.max(grid.text + width / 2, Math.min(grid.width - grid.right - width / 2, x))

const isBlamed = (step) => !isOffTrace() && promise().rings.some(([row, who]) => row === step.number && who === step.node)

/** Return a chip for each step that changes its node's label, and a dot for the others. Blamed steps get a ring. */
function marksOf(steps, grid, reach) {
  const found = []
  for (const step of steps) {
    const node = place[step.node]
    if (node === undefined || isRowless(step.number)) continue
    const then = localOf(step.before, node), now = step.code ?? localOf(step.after, node)
    const y = grid.y(step.number), isRinged = isBlamed(step)
    if (!step.crashed && (step.code ? !now.word : (!now.word || now.word === then.word) && step.kind !== 'restart')) {
      reach[step.number] = isRinged ? 11 : 6
      found.push(el('circle', { class: 'dot', cx: grid.x(node), cy: y, r: 5 }))
      if (isRinged) found.push(el('circle', { class: 'ring', cx: grid.x(node), cy: y, r: 9 }))
      continue
    }
    const around = grid.narrow ? 12 : 20
    const room = Math.min(grid.column * (grid.narrow ? 1.35 : 1.25), grid.width - grid.right - grid.text - 8)
    const crash = ((!isOffTrace() || step.number <= commonSteps()) && promise().crashLabels?.[step.number]) || 'crashed'
    const isTight = widthOf(`✕ ${crash}`, grid.size, 650) + around > room
    const label = shorten(step.crashed ? `✕ ${isTight ? crash.replace(/, crashed$/, '') : crash}` : now.word || 'restarted', Math.max(room, 68) - around, grid.size, 650)
    const width = widthOf(label, grid.size, 650) + around
    const x = within(grid, grid.x(node), width + 8)
    const box = (more, attributes) => el('rect', { x: x - width / 2 - more, y: y - 12 - more, width: width + 2 * more, height: 24 + 2 * more, rx: 7 + more, ...attributes })
    reach[step.number] = width / 2 + Math.abs(x - grid.x(node)) + (isRinged ? 5 : 0)
    found.push(el('g', { class: step.crashed ? 'chip crash' : 'chip' },
      isRinged && box(4, { class: 'ring' }),
      box(0, step.crashed ? {} : { fill: `var(--${now.tone}-fill)`, stroke: `var(--${now.tone}-edge)` }),
      el('text', { x, y: y + grid.size * 0.36, fill: step.crashed ? undefined : `var(--${now.tone}-ink)` }, label)))
  }
  return found
}

/** Messages wait on their tracks, and cross over in the rows in which they arrive. */
function messagesOf(steps, grid, reach) {
  const lines = [], labels = []
  for (const item of withTracks(messagesIn(steps)).filter((one) => one.end !== one.sent && one.fate !== 'merged')) {
    if (item.end && isRowless(item.end) && !(item.number in callRows().arrows)) continue
    item.shortLabel = callRows()?.arrows[item.number] ?? item.shortLabel
    const sender = place[item.from], receiver = place[item.to]
    if (!item.end) {
      // In a loop, a message still in flight is received in the next iteration.
      const side = receiver >= sender ? 1 : -1, isRepeated = repeatsAfter() !== null && !isOffTrace() && item.sent > repeatsAfter()
      if (isRepeated) lines.push(el('path', { class: 'track waits', d: `M${grid.x(sender) + side * 7} ${grid.y(item.sent) + 12}V${grid.bottom - 4}` }))
      continue
    }
    const step = grid.narrow ? 3 : 5, isOwn = sender === receiver
    const track = Math.min(item.track, grid.narrow ? 3 : 7)
    const x = grid.x(sender) + item.side * ((isOwn ? grid.column * 0.36 : grid.narrow ? 5 : 7) + step * track)
    const top = item.sent ? grid.y(item.sent) + (reach[item.sent] > 11 ? 12 : 5) : 0
    const y = grid.y(item.end), bend = Math.min(7, Math.max(0, y - top))
    const turn = isOwn ? -1 : item.side
    const near = grid.x(receiver) - turn * ((reach[item.end] ?? 6) + 2)
    const isOnTheWay = item.fate && steps[item.end - 1].effects.verb !== ''
    const stop = isOnTheWay ? near - turn * grid.column * 0.3 : near
    const start = isOwn && item.sent ? `M${grid.x(sender) + (reach[item.sent] ?? 6)} ${grid.y(item.sent)}H${x}` : `M${x} ${top}`
    const isLate = item.fate === 'too late' || (!isOffTrace() && promise().delayed?.includes(item.number))
    const kind = isLate ? 'track late' : item.fate ? 'track lost' : item.isCopy ? 'track copy' : 'track'
    lines.push(
      el('path', { class: 'halo', d: `M${x + turn * 16} ${y}H${stop - turn * 10}` }),
      el('path', {
        class: kind, d: `${start}V${y - bend}q0 ${bend} ${turn * bend} ${bend}H${stop - (item.fate ? 0 : turn * 6)}`,
        'data-arrow': `${item.number} ${item.from} ${item.to} ${item.sent} ${item.end} ${item.side} ${item.track} ${item.fate || 'delivered'}`,
      }),
      item.fate && !isLate
        ? el('path', { class: 'stop', d: `M${stop - 5} ${y - 5}l10 10m0-10l-10 10` })
        : el('path', { class: isLate ? 'tip late' : 'tip', d: `M${stop} ${y}l${-turn * 9} -4.5v9z` }))
    const ending = item.fate ? ` ${item.fate}` : item.isCopy ? ' (duplicate)' : ''
    const label = grid.narrow ? item.shortLabel : withoutFields(item.shortLabel, Math.abs(near - x) - 16 - widthOf(ending, 12, 600), 12)
    labels.push(labelOf(label + ending, item, near - turn * 12, y, turn, grid))
  }
  return [...lines, ...labels]
}

const STOPPED_HEIGHT = 24

/**
 * Return the groups of messages that never arrive and are drawn: the step below which they stand, the step that sent
 * them, their ends and their text. In a reader's run, these are the messages that an outage has blocked.
 */
function stoppedIn(steps) {
  if (!isOffTrace()) return (promise().stopped ?? []).filter(([number]) => !isRowless(number))
  const groups = new Map()
  for (const item of messagesIn(steps).filter((one) => !one.end)) {
    const since = steps.find((step) => step.number >= item.sent && isCutOff(item, step.after))?.number
    if (!since) continue
    const key = JSON.stringify([since, item.sent, item.from, item.shortLabel, !isCutOff(item, steps.at(-1).after)])
    groups.set(key, [...(groups.get(key) ?? []), item.to])
  }
  return [...groups].map(([key, receivers]) => {
    const [since, sent, from, label, isLate] = JSON.parse(key)
    return [since, sent, from, receivers[0], `${label} to ${new Intl.ListFormat('en-GB').format(receivers)} is ${isLate ? 'held up' : 'cut off'}`, isLate]
  })
}

/** Return a short arrow that ends in mid-air for each group of messages that never arrive. */
function stoppedOf(steps, grid) {
  const arrows = withTracks(messagesIn(steps))
  return [...Map.groupBy(stoppedIn(steps), ([number]) => number).values()].flatMap((groups) => groups.flatMap(([number, sent, from, to, text, isLate, isIncidental], at, all) => {
    const side = place[to] >= place[from] ? 1 : -1
    const beside = arrows.filter((one) => one.from === from && one.side === side && one.sent <= number && one.end > sent)
    const track = Math.min(Math.max(-1, ...beside.map((one) => one.track)) + 1, grid.narrow ? 3 : 4)
    const x = grid.x(place[from]) + side * (7 + (grid.narrow ? 3 : 5) * track), stop = grid.x(place[from]) + side * 41
    const y = grid.below(number) - STOPPED_HEIGHT * (all.length - at - 0.4)
    // The label stands beyond the tip, or else on the side with more room, so that it never covers its arrow.
    const left = Math.min(stop - 10, x - 16), right = Math.max(stop + 10, x + 16)
    const roomLeft = left - grid.text, roomRight = grid.width - grid.right - right
    const fitsAhead = widthOf(text, 12, 600) <= (side > 0 ? roomRight : roomLeft)
    const isRight = fitsAhead ? side > 0 : roomRight > roomLeft
    const lines = inTwoLines(text, isRight ? roomRight : roomLeft, 12, 600)
    const fate = isIncidental ? 'incidental' : isLate ? 'late' : 'lost'
    return [
      el('path', { class: `track ${fate}`, d: `M${x} ${sent ? grid.y(sent) + 12 : 0}V${y - 7}q0 7 ${side * 7} 7H${stop}` }),
      el('path', { class: `stop ${fate}`, d: isLate || isIncidental ? `M${stop - side * 5} ${y - 5}l${side * 6} 5l${-side * 6} 5` : `M${stop - 5} ${y - 5}l10 10m0-10l-10 10` }),
      ...lines.map((words, line) => el('text', {
        class: `label ${fate}`, x: isRight ? right : left, y: y + (lines.length > 1 ? -4 : 4) + 12 * line, 'text-anchor': isRight ? 'start' : 'end',
      }, words)),
    ]
  }))
}

/** Return a label above its arrow, next to the receiver; if the column is too narrow, above the row. */
function labelOf(whole, item, near, y, turn, grid) {
  const size = grid.narrow ? 11 : 12, weight = item.fate ? 600 : 400
  const words = shorten(whole, grid.width - grid.right - grid.text, size, weight)
  const width = widthOf(words, size, weight)
  const kind = item.fate === 'too late' ? 'label late' : item.fate ? 'label lost' : 'label'
  const room = grid.column - Math.abs(grid.x(place[item.to]) - near) - 8
  if (width < room) return el('text', { class: kind, x: near, y: y - (item.fate ? 10 : 6), 'text-anchor': turn > 0 ? 'end' : 'start' }, words)
  const middle = near - turn * Math.min(width / 2, grid.column / 2)
  return el('text', { class: kind, x: within(grid, middle, width), y: y - (isBlamed({ number: item.end, node: item.to }) ? 20 : 16), 'text-anchor': 'middle' }, words)
}

/** On phones the descriptions are hidden, so return a short note for each step that no message triggered. */
function notesOf(steps, grid) {
  const found = []
  for (const step of steps) {
    if (isRowless(step.number)) continue
    const isSplit = step.effects.changes_links && !step.link
    if (!isSplit && (!grid.narrow || place[step.node] === undefined || step.traffic.taken || !step.note)) continue
    if (isSplit && !grid.narrow) continue
    const weight = isSplit ? 700 : 400, note = shorten(step.note, grid.width - grid.right - grid.text, 11, weight)
    const wanted = isSplit ? grid.text + (grid.width - grid.text) / 2 : grid.x(place[step.node])
    const x = within(grid, wanted, widthOf(note, 11, weight))
    found.push(el('text', { class: isSplit ? 'label cut' : 'label note', x, y: grid.y(step.number) - (isSplit ? -6 : isBlamed(step) ? 20 : 16), 'text-anchor': 'middle' }, note))
  }
  return found
}
