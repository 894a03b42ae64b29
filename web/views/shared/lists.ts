import { formatNumber, NONE } from '../../ui/index.js'

/** Parses a list such as "0, 2, 5". Returns undefined for empty text, and throws for invalid text. */
export function parseNumbers(text: string, label: string): number[] | undefined {
  if (text.trim() === '') return undefined
  const words = text.trim().split(/[\s,]+/)
  if (!words.every(word => /^\d+$/.test(word))) throw new Error(`${label}: enter numbers such as 0, 1, 2.`)
  return words.map(Number)
}

/** Formats a list as "a, b and 3 more". If `items` is already truncated, pass the full length as `count`. */
export function shortList(items: readonly (string | number)[], shownMax: number, count = items.length): string {
  const shown = items.slice(0, shownMax)
  if (count === 0) return NONE
  return shown.join(', ') + (count > shown.length ? ` and ${formatNumber(count - shown.length)} more` : '')
}

export function partitionName({ topic, partition }: { readonly topic: string; readonly partition: number }): string {
  return `${topic}-${partition}`
}
