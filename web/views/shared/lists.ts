/** Parses a list such as "0, 2, 5". Returns undefined for empty text, and throws for invalid text. */
export function parseNumbers(text: string, label: string): number[] | undefined {
  if (text.trim() === '') return undefined
  const words = text.trim().split(/[\s,]+/)
  if (!words.every(word => /^\d+$/.test(word))) throw new Error(`${label}: enter numbers such as 0, 1, 2.`)
  return words.map(Number)
}

export function partitionName({ topic, partition }: { readonly topic: string; readonly partition: number }): string {
  return `${topic}-${partition}`
}
