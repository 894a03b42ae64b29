/** Draws a chart with uPlot. This module is loaded lazily, when the first chart is shown. */
import uPlot from 'uplot'
import type { Series } from './chart.js'
import { formatTime } from './format.js'

const SPAN_MS_MIN = 30_000
/** uPlot's own steps jump from one minute to five, which leaves a narrow chart with one label. */
const TIME_STEPS_MS = [5, 10, 15, 30, 60, 120, 180, 300, 600, 1800, 3600].map(seconds => seconds * 1000)

export interface Plot {
  show(times: readonly number[], series: readonly Series[]): void
}

interface PlotOptions {
  readonly lines: number
  /** The y axis reaches at least this value. */
  readonly axisTop: number
  readonly axisSteps: number[] | undefined
  /** Aborting this signal destroys the plot. */
  readonly signal: AbortSignal
  format(value: number): string
  onPoint(index: number | null): void
}

export function createPlot(
  box: HTMLElement,
  { lines, axisTop, axisSteps, signal, format, onPoint }: PlotOptions,
): Plot {
  // A canvas cannot use CSS variables, so resolve each color through the element's computed style.
  const color = (name: string) => {
    box.style.color = `var(--${name})`
    return getComputedStyle(box).color
  }
  const size = () => ({ width: box.clientWidth, height: box.clientHeight })
  const axis = { stroke: color('muted'), font: `11px ${getComputedStyle(box).fontFamily}`, ticks: { show: false } }
  const strokes = Array.from({ length: lines }, (_, index) => color(`line-${index}`))
  const options: uPlot.Options = {
    ...size(),
    ms: 1,
    // Leave room for half of the last time label.
    padding: [null, 30, null, null],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false } },
    scales: {
      x: { range: ({ data: [times] }) => spanOf(times) },
      y: { range: (_plot, _min, max) => [0, Math.max(axisTop, max * 1.15)] },
    },
    axes: [
      {
        ...axis,
        size: 24,
        space: 70,
        incrs: TIME_STEPS_MS,
        grid: { show: false },
        values: (_, times) => times.map(time => formatTime(time).slice(-8)),
      },
      {
        ...axis,
        ...(axisSteps && { incrs: axisSteps }),
        grid: { stroke: color('border'), width: 1 },
        size: (_, labels) => 14 + 6.5 * Math.max(2, ...(labels ?? []).map(label => label.length)),
        values: (_, values) => values.map(value => format(value)),
      },
    ],
    series: [
      {},
      ...strokes.map(stroke => ({
        stroke,
        width: 2,
        fill: stroke.replace(')', ', 0.08)'),
        points: { show: false, filter: findIsolated, size: 5, fill: stroke },
      })),
    ],
    hooks: { setCursor: [({ cursor }) => onPoint(cursor.idx ?? null)] },
  }
  const plot = new uPlot(options, [[], ...strokes.map(() => [])], box)
  const observer = new ResizeObserver(() => plot.setSize(size()))
  observer.observe(box)
  signal.addEventListener('abort', () => {
    observer.disconnect()
    plot.destroy()
  })
  return {
    show(times, series) {
      if (!signal.aborted) plot.setData([[...times], ...series.map(({ values }) => [...values])])
    },
  }
}

function spanOf(times: ArrayLike<number>): [number, number] {
  const last = times[times.length - 1] ?? Date.now()
  return [Math.min(times[0] ?? last, last - SPAN_MS_MIN), last]
}

/** Finds the values that have a gap on both sides. They need a dot, because no line reaches them. */
function findIsolated({ data }: uPlot, line: number): number[] {
  const isKnown = (at: number) => typeof data[line]![at] === 'number'
  return Array.from(data[0], (_, at) => at).filter(at => isKnown(at) && !isKnown(at - 1) && !isKnown(at + 1))
}
