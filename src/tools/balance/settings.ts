/** The defaults for moving replicas, in a separate file so that command definitions can import them cheaply. */

/** The default throttle per node, in bytes/s. It is under half the speed of a gigabit link or small cloud disk. */
export const DEFAULT_THROTTLE = 50 * 1024 * 1024
export const DEFAULT_PARALLEL = 10
/** The minimum throttle in bytes/s. It must exceed 1000, because we overwrite the last three digits with a tag. */
export const THROTTLE_BYTES_MIN = 1024
