import assert from 'node:assert/strict'
import { type ConfigChoices, loadConfig } from '#src/cli/node/load-config.js'

/** Loads the config of a node with these flags, and fails with the reasons if it is refused. */
export function configOf(choices: Partial<ConfigChoices> = {}, file?: string) {
  const loaded = loadConfig(file, { override: {}, ...choices })
  assert.ok(loaded.ok, loaded.ok ? '' : loaded.lines.join('\n'))
  return loaded.config
}
