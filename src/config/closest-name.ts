import { distance as editDistance } from 'fastest-levenshtein'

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
