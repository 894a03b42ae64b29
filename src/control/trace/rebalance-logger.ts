import type { RebalanceFields } from '../../coordinator/group/classic/rebalance.js'
import type { Logger } from '../../runtime/ports.js'

/** A logger that also reports the lines with which the group coordinator begins a rebalance, at any log level. */
export function watchRebalances(logger: Logger, onRebalance: (fields: RebalanceFields) => void): Logger {
  const at = (level: Exclude<keyof Logger, 'child'>) => (fields: object, message: string) => {
    if ('group' in fields && 'generation' in fields && 'reason' in fields) onRebalance(fields as RebalanceFields)
    logger[level](fields, message)
  }
  return {
    trace: at('trace'),
    debug: at('debug'),
    info: at('info'),
    warn: at('warn'),
    error: at('error'),
    fatal: at('fatal'),
    child: fields => watchRebalances(logger.child(fields), onRebalance),
  }
}
