import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { formatNumber, NONE, visibleName } from '../../ui/index.js'

interface Props {
  of: readonly string[]
  shownMax: number
  separator?: string
}

/** Shows a list of names as "a, b and 3 more". The end is a button that shows all. */
export function ShortList({ of: names, shownMax, separator = ', ' }: Props) {
  const [showsAll, setShowsAll] = useState(false)
  const list = useRef<HTMLSpanElement>(null)
  // The button vanishes, so the list takes over its focus.
  useLayoutEffect(() => void (showsAll && list.current!.focus({ preventScroll: true })), [showsAll])
  const shown = showsAll ? names : names.slice(0, shownMax)
  return (
    <span ref={list} tabIndex={showsAll ? -1 : undefined}>
      {names.length === 0 ? NONE : shown.map(visibleName).join(separator)}
      {shown.length < names.length && (
        <>
          {' '}
          <button type="button" class="show-all" onClick={() => setShowsAll(true)}>
            and {formatNumber(names.length - shown.length)} more
          </button>
        </>
      )}
    </span>
  )
}
