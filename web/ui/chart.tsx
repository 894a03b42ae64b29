import { useEffect, useRef, useState } from 'preact/hooks'
import { formatNumber, formatTime, NONE } from './format.js'
import type { Plot } from './plot.js'
import { useStore } from './store.js'
import { theme } from './theme.js'

export interface Series {
  readonly label: string
  /** One value for each item of the chart's `times`. Null leaves a gap in the line. */
  readonly values: readonly (number | null)[]
}

interface ChartProps {
  label: string
  /** Milliseconds since 1970, ascending. */
  times: readonly number[]
  /** The lines to draw, at most three. */
  series: readonly Series[]
  format?(value: number): string
  /** The y axis reaches at least this value. Lower it for values that are usually fractions. */
  axisTop?: number
  /** The allowed distances between the ticks of the y axis, ascending. By default, they are round decimal numbers. */
  axisSteps?: number[]
  /** A sentence below the chart, such as what its values cover. */
  note?: string
  /** For each item of `times`, what its values lack, or null. The caption shows such values as lower bounds. */
  gaps?: readonly (string | null)[]
}

/** A line chart over time. Its caption shows the values under the pointer, or else the latest values. */
export function Chart({ label, times, series, format = formatNumber, axisTop = 4, axisSteps, note, gaps }: ChartProps) {
  const box = useRef<HTMLDivElement>(null)
  const [plot, setPlot] = useState<Plot | 'failed' | null>(null)
  const [pointed, setPointed] = useState<number | null>(null)
  const colors = useStore(theme)
  useEffect(() => {
    const gone = new AbortController()
    const options = { lines: series.length, format, axisTop, axisSteps, onPoint: setPointed, signal: gone.signal }
    import('./plot.js').then(
      ({ createPlot }) => box.current !== null && !gone.signal.aborted && setPlot(createPlot(box.current, options)),
      () => setPlot('failed'),
    )
    return () => gone.abort()
  }, [colors, series.length])
  useEffect(() => {
    if (plot !== 'failed') plot?.show(times, series)
  }, [plot, times, series])
  const gap = gaps?.at(pointed ?? -1)
  const textAt = (value: number | null = null) => (value === null ? NONE : `${gap ? '≥ ' : ''}${format(value)}`)
  return (
    <figure class="chart">
      <figcaption>
        {series.map((line, index) => (
          <span key={line.label}>
            <i class={`swatch line-${index}`} />
            {line.label} <strong>{textAt(line.values.at(pointed ?? -1))}</strong>
          </span>
        ))}
        {gap && <span class="warning">{gap}</span>}
        {pointed !== null && <span>{formatTime(times[pointed]).slice(-8)}</span>}
        {plot === 'failed' && <span>Reload the page to see the chart.</span>}
      </figcaption>
      <div class="plot" ref={box} role="img" aria-label={label} />
      {note && <p class="hint">{note}</p>}
    </figure>
  )
}
