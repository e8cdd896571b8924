// The frame around the run: tabs, headline, explanation, keyboard handling and the URL fragment.

/** Inside a notebook's frame, the page has no URL. */
const isFramed = location.protocol === 'about:'
/** Whether the table of an automatic search stands above the run. The window then scrolls, and the run does not. */
const isBelowTable = Boolean(document.querySelector('.frontier'))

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
  if (visited.some((state) => state.distance === REACHED)) return [`Your run reaches “${name}”.`, 'holds']
  if (!taken.length) return ['Choose the first step.', 'unknown']
  if (visited.at(-1).distance === NEVER) return [`Your run keeps “${name}”.`, 'holds']
  return [`Your run, after ${counted(taken.length, 'step')}.`, 'unknown']
}

function drawHead(visited) {
  const { name, promised, summary, advice = [], adviceHeading } = promise(), [title, status] = headlineOf(visited), [mark, tone] = MARKS[status]
  document.title = `${title} – everyway`
  $('mark').className = `mark ${tone}`
  $('mark').replaceChildren(icon(mark))
  $('head').replaceChildren(el('h1', {}, title),
    el('p', { class: 'promise' }, el('b', {}, name), promised && `: ${promised}`),
    el('p', { class: 'meta' }, [data.subject, isOffTrace() ? data.bounds : summary].filter(Boolean).join(' · ')))
  $('remedy').hidden = !advice.length
  $('remedy').replaceChildren(el('h2', {}, adviceHeading), ' ', el('p', {}, advice.join(' ')))
  $('export').hidden = !canExport()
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
  const { causes, lastWrites = [], observed = [], mistake, needs, exit, exitIsUnknown, loop } = promise(), cards = []
  const card = (heading, ...content) => cards.push(el('div', { class: 'card' }, el('h2', {}, heading), content))
  const link = ([step, words]) => el('button', { class: 'cause', onclick: () => back(step) }, el('span', { class: 'number' }, step ? String(step) : 'start'), words)
  if (causes.length) card('Caused by', causes.map(link))
  if (lastWrites.length) card('Last written by', lastWrites.map(link))
  if (observed.length) card('Observer saw', observed.map(link))
  if (mistake) card(mistake[0], el('p', {}, mistake[1]))
  if (needs.length) card('Faults and rules needed', needs.map(([isNeeded, what, rest]) => el('p', { class: !isNeeded && 'small' }, isNeeded ? el('b', {}, what) : what, rest)))
  if (data.isAbridged) card('Alternative steps', referralToCommand())
  else if (exit) {
    const [step, edge, words] = exit
    card('Last chance to avoid it', el('p', {}, `Before step ${step}: ${words}. After that, no violation is possible.`),
      edge !== null && el('button', { class: 'more', onclick: () => { go(step - 1); take(edge) } }, 'Take this step'))
    cards.at(-1).classList.add('exit')
  } else if (exitIsUnknown) card('Last chance to avoid it', el('p', { class: 'small' }, 'Not computed.'))
  else if (causes.length + lastWrites.length + observed.length && loop === null && promise().taken.length) card('Last chance to avoid it', el('p', {}, 'None: a violation stays possible after every alternative step.'))
  $('why').replaceChildren(...cards)
}

function drawFoot() {
  const choosing = [[['1', '…', '9'], 'take another step'], [['Esc'], 'back to the run that was found']]
  const keys = [[['←', '→'], 'step'], ...(hasAlternatives() ? choosing : []), [['t'], 'light or dark']]
  $('foot').replaceChildren(...[
    data.command && !data.isAbridged && el('p', {}, el('code', {}, wordsOf(data.command))),
    el('p', { class: 'keys' }, keys.map(([pressed, meaning]) => el('span', {}, pressed.map((key, after) => [after > 0 && ' ', el('kbd', {}, key)]), ` ${meaning}`))),
    el('p', {}, `${data.about} All results apply under these conditions: ${data.bounds}.`)].filter(Boolean))
}

// Navigation.

/**
 * The reader's run that was last replaced by a run that was found: the index of its `check`, and its `start`, `taken`
 * and `position`. The browser's history stores it, so that it survives a reload.
 */
let shelved = history.state?.shelved ?? null

/** Select the state after a step. `isAsking` opens the panel on phones; `isQuiet` suppresses scrolling. */
function go(to, isAsking = false, isQuiet = false) {
  position = Math.max(0, Math.min(route().length, to))
  showsAllOptions = false
  $('error').textContent = ''
  const needsFirstStep = !route().length && hasAlternatives()
  if ((isAsking || needsFirstStep) && isNarrow()) $('side').classList.add('open')
  show(isQuiet)
  updateAddress()
}

/** Move one row forward or back. */
function move(by) {
  let to = position + by
  while (to > 0 && to < route().length && to !== taken.length && isRowless(to)) to += by
  go(to)
}

/** Switch between one row for each call and one for each step. */
function toggleSteps() {
  showsAllSteps = !showsAllSteps
  show(true)
}

function showError(error) {
  $('error').textContent = error.message
}

/** Take a step that is enabled in the selected state, and discard the rest of the run. */
async function take(edge) {
  if (route()[position] === edge) return go(position + 1)
  const from = [start, ...route().slice(0, position)], [first, ...steps] = from
  try {
    await follow(first, [...steps, edge])
  } catch (error) {
    return showError(error)
  }
  if (String(from) !== String([start, ...route().slice(0, position)])) return  // the reader has moved meanwhile
  taken = [...steps, edge]
  isOwn = true
  go(taken.length)
}

/** Replace the run by the one that was found for a promise of a check. The reader's run is kept. */
function useFoundRun(nextTab = tab, check = data) {
  if (isOwn) shelved = { check: checks.indexOf(data), start, taken, position }
  selectCheck(check)
  tab = nextTab
  start = promise().start
  taken = [...promise().taken]
  isOwn = false
  $('side').classList.remove('open')
  drawFrame()
}

/** Return to the run that was found for the selected promise. */
function back(to = commonSteps() || promise().taken.length) {
  useFoundRun()
  go(to)
}

/** Return the tab that has the run to return to. A promise that holds has no run of its own. */
const tabOfFoundRun = () => (promise().taken.length || promise().outcome === 'violated' ? tab : data.chosen)

function leaveOwnRun() {
  if (tabOfFoundRun() === tab) return back()
  useFoundRun(tabOfFoundRun())
  go(taken.length)
}

async function returnToOwnRun() {
  const kept = shelved, check = checks[kept.check] ?? data
  try {
    await openRun(check, check === data ? tab : check.chosen, kept.start, kept.taken)
  } catch (error) {
    return showError(error)
  }
  go(kept.position)
}

/**
 * Select a promise of a check, and a run of the reader. The page may have been saved anew since that run was stored, so
 * it ends at the first step that does not exist.
 */
async function openRun(check, nextTab, first, edges) {
  selectCheck(check)
  const origin = data.states[first] ? Number(first) : data.tabs[nextTab].start
  const steps = await follow(origin, edges)
  ;[tab, start, taken, isOwn] = [nextTab, origin, steps, steps.length > 0]
  drawFrame()
}

/** Select a check, show its caption, and mark the links to it. */
function selectCheck(check) {
  if (data === check) return
  useCheck(check)
  drawRoles()
  for (const caption of document.querySelectorAll('.caption')) caption.hidden = caption.id !== idOf(data)
  for (const link of document.querySelectorAll('.frontier a')) link.ariaCurrent = link.hash === `#${idOf(data)}` ? 'true' : null
}

/** Select a promise. The reader's own run stays, and is judged for that promise. */
function choose(number) {
  tab = number
  if (isOwn) drawFrame()
  else useFoundRun()
  $('promises').children[tab].focus({ preventScroll: true })
  go(isOwn ? Math.min(position, taken.length) : taken.length, false, isNarrow())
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

/** Show how to get from the reader's run to the one that was found, or back. */
function drawWalk() {
  const bar = (words, label, onclick) => [el('span', {}, words), el('button', { class: 'more', onclick }, label)]
  const shared = commonSteps(), found = data.tabs[tabOfFoundRun()]
  let parts = []
  if (isOffTrace() && shared) {
    parts = bar(`You left the run after step ${shared}.`, 'Back to it', leaveOwnRun)
  } else if (isOffTrace()) {
    const run = found === promise() ? 'the run that was found' : `the run of “${found.name}”`
    parts = bar('You are choosing the steps.', found.taken.length ? `Show ${run}` : 'Back to the start', leaveOwnRun)
  } else if (shelved && !isOwn) {
    parts = bar(`Your run of ${counted(shelved.taken.length, 'step')} is kept.`, 'Return to it', returnToOwnRun)
  } else if (promise().callRows) {
    parts = showsAllSteps ? bar('Each step has a row.', 'Show one row per call', toggleSteps) : bar('Each call has one row.', 'Show all steps', toggleSteps)
  }
  $('walk').replaceChildren(...parts)
  // On phones the panel may cover the top of the run.
  const parent = isNarrow() ? $('side') : $('run')
  if ($('walk').parentElement !== parent) parent.prepend($('walk'))
}

/** Return the height of the bar that stands above the names of the nodes. */
const walkHeight = () => (isNarrow() ? 0 : $('walk').offsetHeight)

/** Return a function that moves the focus to the button that has replaced the focused one. */
function rememberFocus() {
  const focused = document.activeElement, part = focused?.closest('#story, #detail, #walk')
  const buttons = () => [...part.querySelectorAll('button')].filter((one) => one.classList[0] === focused.classList[0])
  const at = part ? buttons().indexOf(focused) : -1
  return () => at >= 0 && (buttons()[at] ?? $('detail')).focus({ preventScroll: true })
}

function show(isQuiet) {
  const { visited, steps } = currentRun(), restoreFocus = rememberFocus()
  drawWalk()
  drawHead(visited)
  document.documentElement.style.setProperty('--above', `${$('run').offsetTop}px`)
  document.documentElement.style.setProperty('--walk', `${walkHeight()}px`)
  const columns = placeColumns(visited, steps)
  drawStory(visited, steps)
  drawPicture(visited, steps, { ...columns, ...measureRows() })
  drawDetail(visited, steps)
  drawDock()
  markRoles(visited[position], steps[position - 1])
  $('why').hidden = isOffTrace() && promise().taken.length > 0 || !$('why').children.length  // it explains the run that was found
  restoreFocus()
  if (!isQuiet) scrollToStep()
}

/** Scroll the selected row into view: below the names of the nodes, and on phones above the panel. */
function scrollToStep() {
  const row = (document.querySelector('.row.now') ?? $('rows').querySelector('.row') ?? $('end')).getBoundingClientRect()
  const pane = $('run').getBoundingClientRect(), hasPane = !isNarrow() && !isBelowTable
  const high = (hasPane ? pane.top : 0) + walkHeight() + 70
  const low = (hasPane ? pane.bottom : innerHeight - (isNarrow() ? $('side').offsetHeight : 0)) - 20
  const margin = Math.max(0, Math.min(60, low - high - row.height))
  const distance = row.top < high ? row.top - high - margin : row.bottom > low ? row.bottom - low + margin : 0
  const scroller = hasPane ? $('run') : window
  scroller.scrollBy({ top: distance })
}

// The URL fragment holds the promise, the selected step and the reader's run, as in "#agreement/3~0.2.1@0". For any
// check but the first it begins with the check's id, as in "#run-2:agreement/3". The table links to the id alone.

const ADDRESS = /^#(?:run-(\d+):)?([^/]*)\/(\d+)(?:~([\d.]*)(?:@(\d+))?)?$/
/** The promise and the run of the current entry of the browser's history. */
let entry = null

const idOf = (check) => `run-${checks.indexOf(check) + 1}`

/** Write the fragment. Another promise or run gets a new entry in the history, so that Back restores the former. */
function updateAddress() {
  if (isFramed) return
  const name = `${data === checks[0] ? '' : `${idOf(data)}:`}${encodeURIComponent(promise().name)}`
  const run = isOwn || isOffTrace() ? `~${taken.join('.')}${start === promise().start ? '' : `@${start}`}` : ''
  const address = `${location.search}#${name}/${position}${run}`
  if (entry === null || entry === name + run) history.replaceState({ shelved }, '', address)
  else history.pushState({ shelved }, '', address)
  entry = name + run
}

/** Return the check that the fragment names by its id alone; undefined for any other fragment. */
const linkedCheck = () => (isBelowTable ? checks.find((check) => `#${idOf(check)}` === location.hash) : undefined)

/** Show the run that a cell of the table links to. It replaces the reader's, which is kept. */
function openLinkedRun() {
  useFoundRun(linkedCheck().chosen, linkedCheck())
  position = taken.length
  $('exported').close()
  show(true)
  entry = null
  history.replaceState({ shelved }, '')
  $(idOf(data)).focus({ preventScroll: true })  // in the table, the arrow keys would scroll it
  $(idOf(data)).scrollIntoView()
}

/** Show what the fragment names. What the page lacks is replaced by its default. */
async function openAddress(isQuiet) {
  if (linkedCheck()) return openLinkedRun()
  const [, number, name, ...parts] = location.hash.match(ADDRESS) ?? []
  const check = checks[number - 1] ?? checks[0]
  const named = check.tabs.findIndex((one) => [one.name, encodeURIComponent(one.name)].includes(name))
  const [moment, path, first] = named < 0 ? [] : parts
  const asked = named < 0 ? check.chosen : named
  const isChosen = hasAlternatives(check) && (path !== undefined || (check.live && named < 0))
  let failure = null
  try {
    if (isChosen) await openRun(check, asked, first, (path ?? '').split('.').filter(Boolean).map(Number))
    else useFoundRun(asked, check)
  } catch (error) {
    failure = error
    useFoundRun(asked, check)
  }
  entry = null
  $('exported').close()
  go(Number(moment ?? taken.length), false, isQuiet)
  if (failure) showError(failure)
}

const KEYS = {
  ArrowRight: () => move(1), l: () => move(1), j: () => move(1),
  ArrowLeft: () => move(-1), h: () => move(-1), k: () => move(-1),
  Home: () => go(0), End: () => go(taken.length), Escape: () => isOffTrace() && leaveOwnRun(), t: changeTheme,
}

/** Return whether a key is meant for the run, and not for the browser, the slider, the dialog or the table. */
function isForRun({ key, target, ctrlKey, metaKey, altKey }) {
  if (ctrlKey || metaKey || altKey || $('exported').open) return false
  if (target === $('slider') && key.startsWith('Arrow')) return false
  if (!isBelowTable || key === 't') return true
  const { top, bottom } = $('run').getBoundingClientRect()
  return top < innerHeight && bottom > 0 && !target.closest('.table')
}

addEventListener('keydown', (event) => {
  const option = /^[1-9]$/.test(event.key) && $('detail').querySelectorAll('.next')[event.key - 1]
  const act = KEYS[event.key] ?? (option && (() => option.click()))
  if (!act || !isForRun(event)) return
  event.preventDefault()
  act()
})
addEventListener('resize', () => show(true))
addEventListener('hashchange', () => (linkedCheck() || ADDRESS.test(location.hash)) && openAddress(isBelowTable))
// A click redraws the page, so the second click of a double click would press whatever has moved under the pointer.
// Only the buttons that step forward and back are meant to be clicked in quick succession.
addEventListener('click', (event) => {
  if (event.detail < 2 || event.target.closest('.step')) return
  event.preventDefault()
  event.stopPropagation()
}, { capture: true })

$('back').append(icon('left'))
$('forward').append(icon('right'))
$('back').onclick = () => move(-1)
$('forward').onclick = () => move(1)
$('slider').oninput = () => go(Number($('slider').value))
$('count').onclick = () => $('side').classList.toggle('open') && scrollToStep()
$('theme').onclick = changeTheme
$('export').onclick = exportRun
$('copy').onclick = copyTest
$('close').onclick = () => $('exported').close()
for (const button of document.querySelectorAll('.caption button')) button.onclick = () => document.querySelector('.frontier [aria-current]').focus()

if (location.hash === '#picture') document.documentElement.classList.add('as-picture')
await openAddress(isNarrow() || isBelowTable)
