/**
 * An expression for the page that lists the texts of the view or its dialog that a user cannot read to their end. It
 * is text, because the tests are compiled without the types of the DOM. Previews of values and descriptions of options
 * are cut on purpose, and so are the middle of a name in the message list and the texts that a user types to search.
 * A table may scroll sideways if it has many columns, but not because one of them is wide.
 */
export const CUT_TEXTS = `(() => {
  const root = document.querySelector('dialog[open]') ?? document.body
  const isChecked = element => element.checkVisibility() &&
    !element.closest('.visually-hidden, .skip, .cards thead') &&
    !element.closest('.value-cell, .hint.truncate, .name-start, .message-search, [type=search]')
  const wideCellPx = Math.min(150, 0.35 * innerWidth)
  const mayScroll = box => box.matches('.message-rows') ||
    (box.matches('.table-scroll') && [...box.querySelectorAll('td')].every(cell => cell.offsetWidth < wideCellPx))
  const found = []
  const pen = document.createElement('canvas').getContext('2d')
  for (const field of [...root.querySelectorAll('select, input[type=text]')].filter(isChecked)) {
    const style = getComputedStyle(field)
    pen.font = style.font
    const arrow = field.options && style.appearance !== 'none' ? 16 : 0
    const room = field.clientWidth - parseFloat(style.paddingLeft) - parseFloat(style.paddingRight) - arrow
    const text = field.options ? field.selectedOptions[0]?.text ?? '' : field.value
    const isRepeated = !field.options && field.parentElement.innerText.includes(text)
    if (pen.measureText(text).width > room + 1 && !isRepeated) found.push(field.labels[0].textContent + ': ' + text)
  }
  const texts = document.createTreeWalker(root, NodeFilter.SHOW_TEXT)
  const range = document.createRange()
  while (texts.nextNode()) {
    const { parentElement, data } = texts.currentNode
    range.selectNode(texts.currentNode)
    const { right, bottom, width } = range.getBoundingClientRect()
    if (width === 0 || data.trim() === '' || !isChecked(parentElement)) continue
    for (let box = parentElement; box !== root.parentElement && !mayScroll(box); box = box.parentElement) {
      const { overflowX, webkitLineClamp } = getComputedStyle(box)
      const edge = box.getBoundingClientRect()
      const isBorder = overflowX !== 'visible' || box.matches('td, .card, .stat, .sidebar, body')
      if ((isBorder && right > edge.right + 1) || (webkitLineClamp !== 'none' && bottom > edge.bottom + 1)) {
        found.push(box.localName + '.' + box.className + ': ' + data)
        break
      }
    }
  }
  return [...new Set(found)]
})()`
