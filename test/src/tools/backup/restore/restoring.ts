import { PassThrough } from 'node:stream'
import { restore } from '#src/cli/restore/restore.js'
import type { RestoreFlags } from '#src/cli/restore/restore-flags.js'
import type { ObjectStore } from '#src/object-store/object-store.js'
import { Restore, type RestoreOptions } from '#src/tools/backup/restore/restore.js'
import type { LocalNode } from '#src/tools/backup/restore/write-nodes.js'
import { SimDisk } from '../../../../support/disks/sim-disk.js'
import { configOf } from '../../../cli/node/configs.js'

export function nodeWith(override: Readonly<Record<string, string>> = {}): LocalNode {
  return { config: configOf({ override: { 'log.dirs': '/data', ...override } }), quorum: { kind: 'static' } }
}

/** By default for a single node in /data of a simulated disk. */
export function prepared(store: ObjectStore, options: Partial<RestoreOptions> = {}): Promise<Restore> {
  const defaults = { nodes: [nodeWith()], brokers: [{ id: 1, rack: null }], label: 'test', keepsOldRecords: false }
  return Restore.prepare({ store, disk: new SimDisk(), ...defaults, ...options })
}

/** Runs `ottla restore` in this process. */
export async function restoreWith(source: string, flags: Partial<RestoreFlags>) {
  let text = ''
  const output = new PassThrough().on('data', more => (text += more))
  const stdio = { stdin: new PassThrough(), stdout: output, stderr: output }
  const status = await restore(source, { override: {}, allowExpiry: true, ...flags }, stdio)
  return { status, text }
}
