import { ErrorCode } from '#protocol/errors.js'
import { type ConfigOperation, entriesProblem } from '../../config/alter.js'
import { isInt } from '../../config/java-text.js'
import type { ItemError } from '../../controller/command.js'

/** The loggers of this process, whose levels clients can read and set (BROKER_LOGGER resources). */
export interface BrokerLoggers {
  /** Level by logger, with Kafka's names: TRACE, DEBUG, INFO, WARN, ERROR, FATAL. Contains `root`. */
  levels(): ReadonlyMap<string, string>
  /** Sets a logger's level until the process ends. With null, the logger gets the level of the root logger. */
  setLevel(logger: string, level: string | null): void
}

const LEVELS = ['DEBUG', 'ERROR', 'FATAL', 'INFO', 'TRACE', 'WARN']
const ROOT_LOGGER = 'root'

/** Validates changes of logger levels. Returns Kafka's error, or null if the changes are valid. */
export function loggerProblem(
  loggers: BrokerLoggers,
  nodeId: number,
  resourceName: string,
  operations: readonly ConfigOperation[],
): ItemError | null {
  const malformed = entriesProblem(operations)
  if (malformed !== null) return invalidRequest(malformed.message ?? '')
  if (!isInt(resourceName)) {
    return invalidRequest(`Node id must be an integer, but it is: ${resourceName}`)
  }
  if (Number(resourceName) !== nodeId) {
    return invalidRequest(`Unexpected node id. Expected ${nodeId}, but received ${resourceName}`)
  }
  const known = loggers.levels()
  for (const operation of operations) {
    const problem = operationProblem(known, operation)
    if (problem !== null) return problem
  }
  return null
}

function operationProblem(
  known: ReadonlyMap<string, string>,
  { name, configOperation, value }: ConfigOperation,
): ItemError | null {
  switch (configOperation) {
    case 0:
      if (!known.has(name)) return invalidConfig(`Logger ${name} does not exist!`)
      if (value !== null && LEVELS.includes(value)) return null
      return invalidConfig(
        `Cannot set the log level of ${name} to ${value} as it is not a supported log level. Valid log levels are ` +
          LEVELS.join(', '),
      )
    case 1:
      if (!known.has(name)) return invalidConfig(`Logger ${name} does not exist!`)
      return name === ROOT_LOGGER ? invalidRequest('Removing the log level of the root logger is not allowed') : null
    case 2:
    case 3: {
      const operation = configOperation === 2 ? 'APPEND' : 'SUBTRACT'
      return invalidRequest(`${operation} operation is not allowed for the BROKER_LOGGER resource`)
    }
    default:
      return invalidRequest(`Unknown operation type ${configOperation} is not allowed for the BROKER_LOGGER resource`)
  }
}

/** Sets levels after `loggerProblem` has accepted them. */
export function applyLoggerOperations(loggers: BrokerLoggers, operations: readonly ConfigOperation[]): void {
  for (const { name, configOperation, value } of operations)
    loggers.setLevel(name, configOperation === 0 ? value : null)
}

function invalidRequest(errorMessage: string): ItemError {
  return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage }
}

function invalidConfig(errorMessage: string): ItemError {
  return { errorCode: ErrorCode.INVALID_CONFIG, errorMessage }
}
