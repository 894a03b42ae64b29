import type { BrokerConfig } from '../../config/broker-config.js'
import { findUnreadSecurity } from '../../config/security/unread-variables.js'
import { optionOfVariable } from '../../config/sources.js'
import { loadConfig } from '../node/load-config.js'
import { createLogger } from '../node/logger.js'
import { listenForStop, runBroker } from '../node/start.js'
import { expectNoLostLogin } from '../node/start-config.js'
import { complain } from '../output.js'
import { loadImageConfig } from './image-config.js'

/**
 * Returns the messages that Kafka logs when it has started; the last is from the time of ZooKeeper. Ottla logs them
 * too, because Testcontainers and other tools wait for one of them in the container's log.
 */
function readyNoteOf({ node }: BrokerConfig): string {
  return `Transitioning from RECOVERY to RUNNING; Kafka Server started; [KafkaServer id=${node.nodeId}] started`
}

/**
 * Runs the node of a container with the options from its environment, mounted files and `VARIABLE=value` arguments.
 * Resolves with the exit status.
 */
export async function dockerStart(assignments: readonly string[]): Promise<number> {
  const stopRequests = listenForStop()
  const read = loadImageConfig(process.env, assignments)
  if (!read.ok) return complain(read.lines)
  const { options, loaded } = read.config
  try {
    expectNoLostLogin(loaded.config)
  } catch (error) {
    return complain([(error as Error).message])
  }
  // The node reads Java system properties from process.env, so copy in variables that were given as arguments.
  Object.assign(process.env, options.javaVariables)
  const logging = await createLogger(options.logLevel)
  for (const line of [...options.warnings, ...loaded.warnings]) logging.logger.warn({}, line)
  const { clock, transientErrors } = options
  const readyNote = readyNoteOf(loaded.config)
  const choices = { readyNote, isImage: true, seed: options.seed ?? undefined, clock, transientErrors }
  const clusterId = options.isClusterIdGiven ? { given: options.clusterId } : { assumed: options.clusterId }
  return runBroker(loaded.config, clusterId, logging, stopRequests, choices)
}

/**
 * Runs the node of a container as kafka-server-start.sh does: only the file and the overrides configure it. Resolves
 * with the exit status.
 */
export async function startFromFile(file: string, override: Readonly<Record<string, string>>): Promise<number> {
  const stopRequests = listenForStop()
  const loaded = loadConfig(file, { override })
  if (!loaded.ok) return complain(loaded.lines)

  const textOf = (variables: string[]) => `only ${file} configures this node, and not ${variables.join(', ')}`
  const unread = findUnreadSecurity(process.env, loaded)
  if (unread.length > 0) return complain([`${textOf(unread)}. Move these security configs to the file, or unset them`])

  // Entry points often write the file from variables, so a variable is ignored only if the file lacks its config.
  const ignored = Object.keys(process.env).filter(variable => {
    const option = optionOfVariable(variable)
    return option !== null && !loaded.written.has(option)
  })
  const logging = await createLogger('info')
  for (const line of [...loaded.warnings, ...(ignored.length > 0 ? [textOf(ignored)] : [])])
    logging.logger.warn({}, line)
  return runBroker(loaded.config, {}, logging, stopRequests, { readyNote: readyNoteOf(loaded.config), isImage: true })
}
