import type { Disk } from '#storage/disk.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { usesSasl } from '../../config/listeners.js'
import { protocolsInUse } from '../../config/security/half-given.js'
import type { SystemProperties } from '../../config/system-properties.js'

const JAAS_FILE = 'java.security.auth.login.config'

/** Rejects if a system property, as in KAFKA_OPTS, shows that its author expects a protection that the node lacks. */
export async function expectNoIgnoredProperties(
  config: BrokerConfig,
  systemProperties: SystemProperties,
  disk: Disk,
): Promise<void> {
  for (const name of ['authorizer.class.name', 'ssl.client.auth']) {
    if (!systemProperties.get(name) || config.staticConfig.has(name)) continue
    throw new Error(`-D${name} would protect nothing: set it as a broker config, not as a system property`)
  }

  if (systemProperties.get(JAAS_FILE) === undefined || protocolsInUse(config).some(usesSasl)) return
  const { readJaasFile } = await import('../../security/sasl/jaas-file.js')
  const sections = [...config.node.listeners.map(({ name }) => `${name.toLowerCase()}.KafkaServer`), 'KafkaServer']
  try {
    if (readJaasFile(sections, { disk, systemProperties }).length === 0) return
  } catch {
    // A file that cannot be read may be meant for another program.
    return
  }
  throw new Error(
    `the file of -D${JAAS_FILE} has a section KafkaServer, but no listener uses SASL, so clients need no password. ` +
      "Choose each listener's protocol in listener.security.protocol.map, or remove the system property",
  )
}
