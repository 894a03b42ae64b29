/** Draws ratios to Kafka as an SVG bar chart with a logarithmic axis. It has its own background, so it suits any theme. */

export interface Bar {
  readonly label: string
  readonly ratio: number
}

const WIDTH = 760
const TOP = 44
const ROW_HEIGHT = 28
const X_OF_ONE = 400
const PIXELS_PER_DOUBLING = 56
/** A bar is cut off if its ratio is outside these limits. Its label still shows the exact ratio. */
const RATIO_MIN = 1 / 4
const RATIO_MAX = 32
const TICKS = [0.5, 1, 2, 4, 8, 16]
const COLORS = { ottla: '#1f6feb', tie: '#8c959f', kafka: '#bc4c00', grid: '#d8dee4' }

/** A ratio between `1 / noise` and `noise` is drawn as a tie. */
export function drawRatios(bars: readonly Bar[], noise: number): string {
  const bottom = TOP + bars.length * ROW_HEIGHT
  const height = bottom + 32
  const axis = TICKS.flatMap(tick => [
    `<path d="M${xOf(tick)} ${TOP - 4}V${bottom}" stroke="${tick === 1 ? COLORS.tie : COLORS.grid}"/>`,
    text(xOf(tick), bottom + 18, 'middle', `${tick}×`),
  ])

  const rows = bars.flatMap(({ label, ratio }, index) => {
    const y = TOP + index * ROW_HEIGHT
    const [left, right] = [Math.min(X_OF_ONE, xOf(ratio)), Math.max(X_OF_ONE, xOf(ratio))]
    const color = ratio > noise ? COLORS.ottla : ratio < 1 / noise ? COLORS.kafka : COLORS.tie
    const remark = color === COLORS.tie ? ' (tie)' : ratio > RATIO_MAX ? ' →' : ''
    return [
      text(16, y + 17, 'start', label),
      `<rect x="${left}" y="${y + 3}" width="${right - left}" height="18" fill="${color}"/>`,
      text(ratio < 1 ? left - 6 : right + 6, y + 17, ratio < 1 ? 'end' : 'start', `${ratio}×${remark}`),
    ]
  })

  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" font-family="sans-serif" font-size="13">`,
    '<title>Ratios of Ottla to Kafka</title>',
    `<rect width="${WIDTH}" height="${height}" fill="#fff"/>`,
    text(X_OF_ONE - 10, 26, 'end', '← Kafka is better'),
    text(X_OF_ONE + 10, 26, 'start', 'Ottla is better →'),
    ...axis,
    ...rows,
    '</svg>\n',
  ].join('\n')
}

function xOf(ratio: number): number {
  return Math.round(X_OF_ONE + PIXELS_PER_DOUBLING * Math.log2(Math.min(RATIO_MAX, Math.max(RATIO_MIN, ratio))))
}

function text(x: number, y: number, anchor: 'start' | 'middle' | 'end', content: string): string {
  return `<text x="${x}" y="${y}" text-anchor="${anchor}">${content}</text>`
}
