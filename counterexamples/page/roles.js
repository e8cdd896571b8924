// The state machine of each role, in which the selected step and the states of the nodes are marked.

/** Insert the pictures. Python has drawn them, and has escaped the model's texts. */
function drawRoles() {
  $('roles').hidden = !data.roles
  if (!data.roles) return
  const pictures = data.roles.machines.map(({ svg }) => new DOMParser().parseFromString(svg, 'image/svg+xml').documentElement)
  $('roles').replaceChildren(
    el('h2', {}, 'The roles'), el('div', { class: 'machines' }, pictures),
    el('p', { class: 'small' }, `${data.roles.legend} Highlighted: the selected step, and the nodes’ states after it.`),
    el('p', { class: 'small' }, `These diagrams come from a separate short search, on which no verdict depends (${data.roles.scope}).`))
}

function markRoles(here, step) {
  const phaseIn = (state, node) => localOf(state, place[node]).phase
  data.roles?.machines.forEach(({ nodes }, at) => {
    const picture = $('roles').querySelectorAll('svg')[at]
    const occupied = nodes.filter((node) => here.up[place[node]] !== '0').map((node) => phaseIn(here, node))
    for (const box of picture.querySelectorAll('[data-state]')) box.classList.toggle('current', occupied.includes(box.dataset.state))
    const lines = [...picture.querySelectorAll('[data-event]')]
    const possible = lines.filter(({ dataset }) => nodes.includes(step?.node) && dataset.event === step.event && dataset.source === phaseIn(step.before, step.node))
    // A crash in mid-step may reset the state that the step has led to.
    const current = possible.find(({ dataset }) => dataset.target === phaseIn(here, step.node) || (step.crashed && possible.length === 1))
    for (const line of lines) line.classList.toggle('current', line === current)
  })
}
