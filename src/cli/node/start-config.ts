/** The configs of `ottla start`: those of its command line, and those that its data has kept from earlier starts. */
import { join } from 'node:path'
import { needsAuthentication } from '../../config/binding/open-listeners.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { storeOptionsOf } from '../../config/tiering/tiering-settings.js'
import { quotedIfNeeded } from '../own-command.js'
import { otherControllers } from './cluster-id-check.js'
import { expectNoDoubt } from './doubtful-configs.js'
import { isOpenToNetwork } from './exposure.js'
import {
  describeKeptConfigs,
  inheritedValues,
  KEPT_CONFIGS_FILE,
  type KeepingFlags,
  NOTHING_KEPT,
  readKeptConfigs,
  updateKeptConfigs,
  valuesOf,
  writeKeptConfigs,
} from './kept-configs.js'
import { type ConfigChoices, type LoadedConfig, loadConfig, readNamedOptions } from './load-config.js'

export type StartConfig = LoadedConfig & {
  /** Lines for the log. */
  readonly notes?: readonly string[]
  /** Stores the configs for later starts. Call it when the node has started: it owns the data, and its configs work. */
  readonly keep?: () => void
}

export function loadStartConfig(file: string | undefined, choices: ConfigChoices & KeepingFlags): StartConfig {
  const plain = loadConfig(file, choices)
  const { tieredStorage, ...others } = choices
  const named = readNamedOptions(file, others)
  if (named === null) return plain
  // Without the kept configs, the others may be invalid. Then only their text says where the data is.
  const directory = plain.ok ? plain.config.node.metadataLogDir : named.metadataLogDir
  try {
    const earlier = (choices.unsetAll ? null : readKeptConfigs(directory)) ?? NOTHING_KEPT
    if (earlier.file !== undefined && file === undefined) {
      throw new Error(
        `${directory} last ran with a properties file, whose security and retention would no longer apply. Run: ottla ` +
          `start ${quotedIfNeeded(earlier.file)}. To use the defaults from now on, add --unset-all`,
      )
    }
    const override = { ...(tieredStorage !== undefined && storeOptionsOf(tieredStorage)), ...choices.override }
    const kept = updateKeptConfigs(earlier, { ...choices, override }, named.properties, file)
    const notes = describeKeptConfigs(kept, { override })
    const loaded = notes.length === 0 ? plain : loadConfig(file, { ...choices, kept: valuesOf(kept) })
    if (!loaded.ok) return { ...loaded, lines: [...loaded.lines, ...notes] }
    expectNoDoubt(inheritedValues(kept, { override }), {
      configs: new Map([...named.properties, ...Object.entries(override)]),
      opensNetwork: isOpenToNetwork(loaded.config) && !(plain.ok && isOpenToNetwork(plain.config)),
      hasPeers: otherControllers(loaded.config.node).length > 0,
    })
    const stored = { ...kept, ...(needsLogin(loaded.config) && { needsLogin: true }) }
    return { ...loaded, notes, keep: () => writeKeptConfigs(directory, stored) }
  } catch (error) {
    return { ok: false, lines: [(error as Error).message] }
  }
}

/** For starts that use no kept configs. Throws if they would drop the login that `ottla start` has asked for. */
export function expectNoLostLogin(config: BrokerConfig): void {
  const directory = config.node.metadataLogDir
  if (needsLogin(config) || !readKeptConfigs(directory)?.needsLogin) return
  throw new Error(
    `${directory} last ran with authentication, but these configs have none. Add its security configs. ` +
      `To let everybody in, delete ${join(directory, KEPT_CONFIGS_FILE)}`,
  )
}

function needsLogin({ node, effective }: BrokerConfig): boolean {
  return node.listeners.some(listener => needsAuthentication(effective, listener))
}
