// The dialog that offers the run as a test. It is modal, so the run cannot change while its test is shown.

const hasStoredTest = () => !isOffTrace() && Boolean(promise().test)
const canExport = () => hasStoredTest() || (Boolean(data.live) && !data.isTimed)

/** Return the source of a test for the run that is shown. */
async function testOfRun() {
  if (hasStoredTest()) return promise().test
  return (await request('/test', { tab, start, way: taken.join('.') })).text()
}

function showTest(source, note, tone = '') {
  Object.assign($('test-note'), { textContent: note, className: tone })
  Object.assign($('test'), { textContent: source, hidden: !source })
  $('copy').hidden = !source
  $('save').hidden = !source || isFramed  // a notebook's frame cannot download
  $('save').href = `data:text/x-python;charset=utf-8,${encodeURIComponent(source)}`
  $('save').download = `${source.match(/^def (test_[^(]*)/m)?.[1]}.py`
}

let exports = 0

async function exportRun() {
  const mine = ++exports
  showTest('', 'Writing the test…')
  $('exported').showModal()
  const isStall = hasStoredTest() && promise().outcome === 'unknown'
  const obstacle = isStall ? 'No finite schedule shows a lack of progress' : data.isTimed && 'A schedule has no times'
  const scope = obstacle ? `${obstacle}, so this test checks all runs, not only this one. ` : ''
  const shown = await testOfRun().then(
    (source) => [source, `${scope}Save it in the folder in which you ran everyway, and run it with pytest.`],
    (error) => ['', error.message, 'error'])
  if (mine === exports) showTest(...shown)
}

async function copyTest() {
  try {
    await navigator.clipboard.writeText($('test').textContent)
    $('test-note').textContent = 'Copied.'
  } catch {
    getSelection().selectAllChildren($('test'))
    $('test-note').textContent = 'This page may not use the clipboard. The test is selected: press Ctrl-C or ⌘C.'
  }
}
