// The frame around the run: tabs, headline, explanation, keyboard handling and the URL fragment.

const MARKS = { violated: ['cross', 'bad'], holds: ['tick', 'good'], unknown: ['question', ''], warning: ['exclamation', ''] }

const markNameOf = ({ mark, outcome }) => (mark === '!' ? 'warning' : outcome)

function drawPromises() {
  $('promises').hidden = data.tabs.length < 2
  $('promises').replaceChildren(...data.tabs.map((one, at) => {
    const [mark, tone] = MARKS[markNameOf(one)]
    return el('button', { class: tone, 'aria-current': at === tab && 'true', onclick: () => choose(at) }, icon(mark), one.name)
  }))
  $('promises').scrollLeft = $('promises').children[tab].offsetLeft - 60  // on phones they share one line
}

/** Return the headline of the run that is shown, and the outcome whose symbol stands beside it. */
function headlineOf(visited) {
  const { title, name } = promise()
  if (!isOffTrace()) return [title, markNameOf(promise())]
  const broken = visited.find((state) => state.distance === 0)
  if (broken) return [broken.reason || `Your run violates “${name}”.`, markNameOf({ ...promise(), outcome: 'violated' })]
  if (!taken.length) return ['Choose the first step.', 'unknown']
  if (visited.at(-1).distance === NEVER) return [`Your run keeps “${name}”.`, 'holds']
  return [`Your run, after ${counted(taken.length, 'step')}.`, 'unknown']
}

function drawHead(visited) {
  const { name, promised, summary } = promise(), [title, status] = headlineOf(visited), [mark, tone] = MARKS[status]
  document.title = `${title} – everyway`
  $('head').replaceChildren(
    el('div', { class: `mark ${tone}` }, icon(mark)),
    el('div', {}, el('h1', {}, title),
      el('p', { class: 'promise' }, el('b', {}, name), promised && `: ${promised}`),
      el('p', { class: 'meta' }, [data.subject, isOffTrace() ? data.bounds : summary].filter(Boolean).join(' · '))),
    el('button', { class: 'tool', onclick: changeTheme, title: 'Key: t' }, 'Light / dark'))
}

/** Show the assumptions of the verdicts, and what never happened in the search. */
function drawCaveats() {
  const notices = promise().outcome === 'violated' ? [] : data.notices  // they do not weaken a counterexample
  const lists = [['Assumptions', data.assumptions], [data.noticesHeading, notices]].filter(([, lines]) => lines?.length)
  $('caveats').replaceChildren(...lists.map(([heading, lines]) => el('div', { class: 'card' }, el('h2', {}, heading), lines.map((line) => el('p', {}, line)))))
  $('caveats').hidden = !lists.length
  // What limits a verdict stands next to it, but a counterexample comes first.
  document.querySelector(promise().outcome === 'violated' ? 'main' : 'header').after($('caveats'))
}

/** Show the explanation cards: the blamed steps, the variant, the faults needed, and the last way out. */
function drawWhy() {
  const { causes, lastWrites = [], observed = [], mistake, needs, spare, exit, exitIsUnknown, loop } = promise(), cards = []
  const card = (heading, ...content) => cards.push(el('div', { class: 'card' }, el('h2', {}, heading), content))
  const link = ([step, words]) => el('button', { class: 'cause', onclick: () => back(step) }, el('span', { class: 'number' }, step ? String(step) : 'start'), words)
  if (causes.length) card('Caused by', causes.map(link))
  if (lastWrites.length) card('Last written by', lastWrites.map(link))
  if (observed.length) card('Observer saw', observed.map(link))
  if (mistake) card(mistake[0], el('p', {}, mistake[1]))
  if (needs.length) card('Faults and rules needed', needs.map(([isNeeded, what, rest]) => el('p', { class: !isNeeded && 'small' }, isNeeded ? el('b', {}, what) : what, rest)))
  if (spare.length) card('With one more fault', spare.map(([isBroken, what, rest]) => el('p', { class: !isBroken && 'small' }, isBroken ? el('b', {}, what) : what, rest)))
  if (exit) {
    const [step, edge, words] = exit
    card('Last chance to avoid it', el('p', {}, `Before step ${step}: ${words}. After that, no violation is possible.`),
      edge !== null && el('button', { class: 'more', onclick: () => { back(step - 1); take(edge) } }, 'Take this step'))
    cards.at(-1).classList.add('exit')
  } else if (exitIsUnknown) card('Last chance to avoid it', el('p', { class: 'small' }, 'Not computed.'))
  else if (causes.length + lastWrites.length + observed.length && loop === null && promise().taken.length) card('Last chance to avoid it', el('p', {}, 'None: a violation stays possible after every alternative step.'))
  $('why').replaceChildren(...cards)
}

function drawFoot() {
  const keys = [['←', '→'], ['1', '…', '9'], ['Esc'], ['t']], meaning = ['step', 'take another step', 'back to the run that was found', 'light or dark']
  $('foot').replaceChildren(...[
    data.command && el('p', {}, el('code', {}, data.command)),
    promise().test && el('details', {}, el('summary', {}, 'As a test'), el('pre', { tabindex: 0 }, promise().test)),
    data.live && el('details', {}, el('summary', { onclick: writeTest }, 'Your run as a test'), el('pre', { id: 'test', tabindex: 0 })),
    el('p', { class: 'keys' }, keys.map((pressed, at) => el('span', {}, pressed.map((key, after) => [after > 0 && ' ', el('kbd', {}, key)]), ` ${meaning[at]}`))),
    el('p', {}, `${data.about} All results apply under these conditions: ${data.bounds}.`)].filter(Boolean))
}

/** Ask the server for a test that replays the reader's run. */
async function writeTest() {
  const query = new URLSearchParams({ token: data.live, promise: promise().name, start: promise().start, way: taken.join('.') })
  $('test').textContent = await (await fetch(`/test?${query}`)).text()
}

// Navigation.

/** Select the state after a step. `isAsking` opens the panel on phones; `isQuiet` suppresses scrolling. */
function go(to, isAsking = false, isQuiet = false) {
  position = Math.max(0, Math.min(taken.length, to))
  showsAllOptions = false
  show(isQuiet)
  if (isAsking && isNarrow()) $('side').classList.add('open')
}

/** Move one step forward or back. */
const move = (by) => go(position + by)

/** Take a step that is enabled in the selected state, and discard the rest of the reader's run. */
async function take(edge) {
  if (taken[position] === edge) return go(position + 1)
  const here = currentRun().visited[position]
  await fetchSteps(here.number)
  await fetchSteps(data.states[here.number][5][edge][1])
  taken = [...taken.slice(0, position), edge]
  go(taken.length)
}

/** Select a row. Steps of the continuation up to it become part of the reader's run. */
function select(number) {
  taken = [...taken, ...continuation().slice(0, Math.max(0, number - taken.length)).map(([edge]) => edge)]
  go(number)
}

/** Return to the run that was found. */
function back(to = commonSteps()) {
  taken = [...promise().taken]
  go(to)
}

function choose(number) {
  tab = number
  taken = [...promise().taken]
  drawFrame()
  go(taken.length, false, isNarrow())
}

function changeTheme() {
  const root = document.documentElement
  const isDark = root.dataset.theme ? root.dataset.theme === 'dark' : matchMedia('(prefers-color-scheme: dark)').matches
  root.dataset.theme = isDark ? 'light' : 'dark'
}

function drawFrame() {
  drawPromises()
  drawCaveats()
  drawWhy()
  drawFoot()
}

function show(isQuiet) {
  const { visited, steps } = currentRun()
  const isLost = isOffTrace() && promise().taken.length > 0
  $('walk').replaceChildren(...(isLost ? [el('span', {}, commonSteps() ? `You left the run after step ${commonSteps()}.` : 'You are choosing the steps.'), el('button', { class: 'more', onclick: () => back() }, commonSteps() ? 'Back to it' : 'Show the run that was found')] : []))
  drawHead(visited)
  document.documentElement.style.setProperty('--above', `${$('run').offsetTop}px`)
  const columns = placeColumns(visited, steps)
  drawStory(visited, steps)
  drawPicture(visited, steps, { ...columns, ...measureRows() })
  drawDetail(visited, steps)
  drawDock()
  markRoles(visited[position], steps[position - 1])
  $('why').hidden = isLost || !$('why').children.length  // it explains the run that was found
  const path = isOffTrace() ? `~${taken.join('.')}` : ''
  // Inside a notebook's iframe the page has no URL.
  if (location.protocol !== 'about:') history.replaceState(null, '', `${location.search}#${encodeURIComponent(promise().name)}/${position}${path}`)
  if (isQuiet) return
  const row = document.querySelector('.row.now')?.getBoundingClientRect(), view = $('run').getBoundingClientRect()
  const [scroller, high, low] = isNarrow() ? [window, 70, innerHeight - 230] : [$('run'), view.top + 70, view.bottom - 20]
  if (row && (row.top < high || row.bottom > low)) scroller.scrollBy({ top: row.top < high ? row.top - high - 60 : row.bottom - low + 60 })
}

const KEYS = {
  ArrowRight: () => move(1), l: () => move(1), j: () => move(1),
  ArrowLeft: () => move(-1), h: () => move(-1), k: () => move(-1),
  Home: () => go(0), End: () => go(taken.length), Escape: () => isOffTrace() && back(), t: changeTheme,
}

addEventListener('keydown', (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey || event.target.type === 'range') return
  const option = /^[1-9]$/.test(event.key) && document.querySelectorAll('.next')[event.key - 1]
  const act = KEYS[event.key] ?? (option && (() => option.click()))
  if (!act) return
  event.preventDefault()
  act()
})
addEventListener('resize', () => show(true))
addEventListener('hashchange', () => location.reload())

// The URL fragment holds the promise, the selected step and the reader's run.
const [, asked, moment, path] = location.hash.match(/^#([^/]*)\/(\d+)(?:~([\d.]*))?$/) ?? []
tab = Math.max(0, asked === undefined ? data.chosen : data.tabs.findIndex((one) => one.name === decodeURIComponent(asked)))
const chosen = path?.split('.').filter(Boolean).map(Number)
taken = await follow(chosen ?? (data.live && !moment ? [] : [...promise().taken]))
position = moment === undefined ? taken.length : Math.min(Number(moment), taken.length)
if (location.hash === '#picture') document.documentElement.classList.add('as-picture')
drawFrame()
drawRoles()
show(isNarrow())
