/** Chooses the layout of the message list. CSS alone cannot, because the choice depends on the columns' content. */

import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { watchSize } from '../../ui/layout.js'

/** A message takes one line, two lines (the value in the second), or a card of labelled cells. */
export type RowLayout = 'line' | 'two-lines' | 'cards'

/** In a list at least this wide, each message takes one line, and the list scrolls sideways if needed. */
const WIDE_PX = 900
const PHONE_PX = 460
/** The total width of the time, partition and offset columns. */
const FIXED_WIDTH_PX = 310
const CHARACTER_WIDTH_PX = 7.6
const CELL_PADDING_PX = 14
const CELL_LENGTH_MAX = 24

/** Chooses the layout that fits `width`. `columns` holds the cell texts of each variable-width column. */
export function chooseLayout(width: number, columns: readonly (readonly string[])[]): RowLayout {
  if (width >= WIDE_PX) return 'line'
  const lengths = columns.map(texts => Math.min(CELL_LENGTH_MAX, Math.max(...texts.map(text => text.length))))
  const needed = lengths.reduce((sum, length) => sum + length * CHARACTER_WIDTH_PX + CELL_PADDING_PX, FIXED_WIDTH_PX)
  return width >= Math.max(PHONE_PX, needed) ? 'two-lines' : 'cards'
}

/** The width of the parent of an element, including its scroll bar. A hidden parent keeps its last width. */
export function useParentWidth<T extends HTMLElement>() {
  const element = useRef<T>(null)
  const [width, setWidth] = useState(WIDE_PX)
  useLayoutEffect(() => {
    const parent = element.current!.parentElement!
    return watchSize(parent, () => setWidth(old => parent.offsetWidth || old))
  }, [])
  return [element, width] as const
}
