/** The defaults for moving replicas. They have their own file, so that defining the commands loads little. */

/** The default rate per node in bytes per second: under half of a gigabit link or a small cloud volume. */
export const DEFAULT_THROTTLE = 50 * 1024 * 1024
export const DEFAULT_PARALLEL = 10
/** The lowest rate. Smaller ones are impossible, because the last three digits identify the rate's owner. */
export const THROTTLE_BYTES_MIN = 1024
