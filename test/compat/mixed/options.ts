import { join } from 'node:path'
import { type FlagValues, number, text, toggle } from '../../harness/flags.js'

export const KAFKA = toggle('test Apache Kafka, to validate the checks themselves')

/** The flags shared by all programs that start a mixed cluster of Ottla and Kafka nodes. */
export const CLUSTER_FLAGS = {
  port: number('the first of twenty ports, instead of free ones'),
  keep: text('FOLDER', 'keep data directories and logs in FOLDER'),
}

/** Returns the folder and port from the flags. `name` is the subfolder if there are several clusters. */
export function placeOf({ port, keep }: Partial<FlagValues<typeof CLUSTER_FLAGS>>, name = '') {
  return { port, folder: keep === undefined ? undefined : join(keep, name) }
}
