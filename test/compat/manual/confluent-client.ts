import { symlinkSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { dirname, join } from 'node:path'
import { runOrThrow } from '../../harness/process.js'
import type { Project } from '../../install/package.js'
import { installed, succeeds, systemPackages } from '../cache.js'
import { versions } from '../versions.js'

export const CONFLUENT_CLIENT = '@confluentinc/kafka-javascript'
const BUILD_MS_MAX = 1_800_000
/** The recipe needs none of these, and each would need the headers of a system library. */
const LEFT_OUT = ['optimization', 'debug-symbols', 'ssl', 'gssapi', 'curl', 'zlib', 'zstd', 'lz4-ext']

/**
 * Adds Confluent's JavaScript client and serializers to a project. The client's install script downloads a binary from
 * GitHub. This compiles the sources in the package instead, which needs only the registry of npm.
 */
export async function addConfluentClient({ folder, node }: Project): Promise<void> {
  await systemPackages([{ packages: ['g++', 'make', 'python3'], present: () => succeeds('g++', ['--version']) }])
  const folderIn = (directory: string): string => join(directory, 'node_modules', CONFLUENT_CLIENT)
  const spec = [versions.confluentJavascript, versions.confluentRegistry, versions.node]
  const directory = await installed('npm-confluent-client', spec, async partial => {
    const run = (cwd: string, [program, ...args]: readonly string[], env: Record<string, string> = {}) =>
      runOrThrow(program!, args, { cwd, env, timeoutMs: BUILD_MS_MAX })
    const wanted = [`${CONFLUENT_CLIENT}@${spec[0]}`, `@confluentinc/schemaregistry@${spec[1]}`]
    await run(partial, ['npm', 'init', '--yes'])
    await run(partial, ['npm', 'install', '--no-audit', '--no-fund', '--ignore-scripts', ...wanted])
    const library = join(folderIn(partial), 'deps', 'librdkafka')
    const jobs = String(availableParallelism())
    await run(library, ['./configure', ...LEFT_OUT.map(name => `--disable-${name}`)])
    await run(library, ['make', '-j', jobs, 'libs'])
    const folders = ['src', 'src-cpp']
    await run(folderIn(partial), ['npm', 'exec', '--call', `node-gyp rebuild --jobs ${jobs}`], {
      // The headers must be those of the project's Node.js. This setting of npm would override a flag.
      npm_config_nodedir: dirname(dirname(node)),
      BUILD_LIBRDKAFKA: '0',
      CXXFLAGS: `-O0 ${folders.map(name => `-I${join(library, name)}`).join(' ')}`,
      // The path of the libraries is relative to the module, because the cache renames the folder.
      LDFLAGS: folders
        .map(name => `-L${join(library, name)} -Wl,--disable-new-dtags,-rpath,'$$ORIGIN/../../deps/librdkafka/${name}'`)
        .join(' '),
    })
  })
  symlinkSync(join(directory, 'node_modules'), join(folder, 'node_modules'))
}
