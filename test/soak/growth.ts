/**
 * Returns how much a series grows in each round. It compares the lowest values of the first and the last third,
 * because a leak raises the floor, while a late cleanup or a request in flight only adds a peak.
 */
export function growthPerRound(values: readonly number[]): number {
  const distance = roundsBetweenFloors(values.length)
  return (Math.min(...values.slice(distance)) - Math.min(...values.slice(0, -distance))) / distance
}

/** The distance from the start of the first third to the start of the last. */
export function roundsBetweenFloors(rounds: number): number {
  return rounds - Math.floor(rounds / 3)
}
