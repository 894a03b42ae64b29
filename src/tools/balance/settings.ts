/** The defaults of all that moves replicas. The definitions of the commands load only this file. */

/** Bytes per second for each node: less than half of a gigabit link, and of the smallest cloud volumes. */
export const DEFAULT_THROTTLE = 50 * 2 ** 20
export const DEFAULT_PARALLEL = 10
/** The last three digits of a rate tell who has set it. */
export const THROTTLE_MIN = 1024
