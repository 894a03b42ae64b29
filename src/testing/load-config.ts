import { ConfigError } from '../base/errors.js'
import type { BrokerConfig } from '../config/broker-config.js'
import { brokerConfigFrom, type StartInput } from '../config/start.js'
import { nodeProviderSources } from '../runtime/node/system-properties.js'
import { warn } from './warnings.js'

/** Builds the config of an embedded node, and reports its warnings. Throws ConfigError if it is invalid. */
export function loadConfig(options: StartInput): BrokerConfig {
  const loaded = brokerConfigFrom({ ...options, sources: nodeProviderSources() })
  if (!loaded.ok) throw new ConfigError(loaded.lines.join('\n'))
  for (const warning of loaded.warnings) warn(`options: ${warning}`)
  return loaded.config
}
