import { createLogger } from '../node/logger.js'
import { listenForStop, runBroker } from '../node/start.js'
import { complain } from '../output.js'
import { loadImageConfig } from './image-config.js'

/**
 * The messages that Kafka logs when it has started. Ottla logs them too, because Testcontainers and other tools wait
 * for one of them in the container's log.
 */
const READY_NOTE = 'Transitioning from RECOVERY to RUNNING; Kafka Server started'

/**
 * Runs the node of a container with the options from its environment, mounted files and `VARIABLE=value` arguments.
 * Resolves with the exit status.
 */
export async function dockerStart(assignments: readonly string[]): Promise<number> {
  const stopRequests = listenForStop()
  const read = loadImageConfig(process.env, assignments)
  if (!read.ok) return complain(read.lines)
  const { options, loaded } = read.config
  // The node reads Java system properties from process.env, so copy in variables that were given as arguments.
  Object.assign(process.env, options.javaVariables)
  const logging = await createLogger(options.logLevel)
  for (const line of [...options.warnings, ...loaded.warnings]) logging.logger.warn({}, line)
  const { clock, transientErrors } = options
  const choices = { readyNote: READY_NOTE, isImage: true, seed: options.seed ?? undefined, clock, transientErrors }
  const clusterId = options.isClusterIdGiven ? { given: options.clusterId } : { assumed: options.clusterId }
  return runBroker(loaded.config, clusterId, logging, stopRequests, choices)
}
