import { copyFileSync, readdirSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { compatDirectory } from '../broker.js'
import { npmPackages } from '../cache.js'
import { runClientProgram, type Suite } from '../suite.js'
import { versions } from '../versions.js'

/** Installs kafkajs and its codecs. */
export const kafkajsPackages = () =>
  npmPackages('kafkajs', {
    kafkajs: versions.kafkajs,
    'kafkajs-snappy': versions.kafkajsSnappy,
    'lz4-napi': versions.lz4Napi,
    '@bokuweb/zstd-wasm': versions.zstdWasm,
  })

/**
 * Checks of kafkajs with codecs that need no compiler. It supports neither static members nor the new consumer
 * protocol.
 */
export const kafkajsSuite: Suite = {
  name: 'kafkajs',
  about: `kafkajs ${versions.kafkajs}: old, non-flexible versions of every message`,
  install: kafkajsPackages,
  run: async context => {
    const cwd = await kafkajsPackages()
    copyClient('kafkajs', cwd)
    await runClientProgram('kafkajs', context, {
      command: process.execPath,
      args: ['main.mjs'],
      cwd,
      env: { KAFKAJS_NO_PARTITIONER_WARNING: '1' },
      timeoutMs: 300_000,
    })
  },
}

/** Copies a client program next to its packages, because Node.js resolves imports from the folder of the program. */
export function copyClient(name: string, directory: string): void {
  const clients = join(compatDirectory, 'clients')
  for (const from of [join(clients, 'javascript'), join(clients, name)]) {
    for (const file of readdirSync(from)) {
      // Another suite may be loading the same file, so it is replaced atomically.
      const partial = join(directory, `${file}.${process.pid}.partial`)
      copyFileSync(join(from, file), partial)
      renameSync(partial, join(directory, file))
    }
  }
}
