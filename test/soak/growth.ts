/**
 * Returns how much a series grows per round, by comparing the minimum of its first third with that of its last third. A
 * leak raises the minimum, whereas a late cleanup or a request in flight only adds a peak.
 */
export function growthPerRound(values: readonly number[]): number {
  const distance = roundsBetweenFloors(values.length)
  return (Math.min(...values.slice(distance)) - Math.min(...values.slice(0, -distance))) / distance
}

/** Returns the number of rounds from the start of the first third of a run to the start of its last third. */
export function roundsBetweenFloors(rounds: number): number {
  return rounds - Math.floor(rounds / 3)
}
