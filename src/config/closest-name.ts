/** The maximum edit distance that is charged when the input is a prefix or suffix of a known name. */
const MISSING_PART_DISTANCE = 2

/** The name that the user probably meant, or null if none is similar. */
export function closestName(name: string, names: Iterable<string>): string | null {
  const wanted = name.toLowerCase()
  let closest: string | null = null
  let closestDistance = Math.max(MISSING_PART_DISTANCE, Math.floor(name.length / 4)) + 1
  for (const candidate of names) {
    const distance = distanceOf(wanted, candidate.toLowerCase())
    if (distance < closestDistance || (distance === closestDistance && candidate.length < (closest?.length ?? 0))) {
      closest = candidate
      closestDistance = distance
    }
  }
  return closest
}

function distanceOf(wanted: string, candidate: string): number {
  const edits = editDistance(wanted, candidate)
  const isPart = candidate.startsWith(wanted) || candidate.endsWith(wanted)
  return isPart ? Math.min(edits, MISSING_PART_DISTANCE) : edits
}

/** Returns the Levenshtein distance: the number of single-character edits that turn one text into the other. */
export function editDistance(one: string, other: string): number {
  let row = Array.from({ length: other.length + 1 }, (_, index) => index)
  for (let i = 1; i <= one.length; i++) {
    const next = [i]
    for (let j = 1; j <= other.length; j++) {
      const replaced = row[j - 1]! + (one[i - 1] === other[j - 1] ? 0 : 1)
      next.push(Math.min(replaced, row[j]! + 1, next[j - 1]! + 1))
    }
    row = next
  }
  return row[other.length]!
}
