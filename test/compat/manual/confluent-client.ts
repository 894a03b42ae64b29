import { symlinkSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { dirname, join } from 'node:path'
import { runOrThrow } from '../../harness/process.js'
import { installed, nodeOfVersion, succeeds, systemPackages } from '../cache.js'
import { type Project, projectIn } from '../packed/project.js'
import { versions } from '../versions.js'

export const CONFLUENT_CLIENT = '@confluentinc/kafka-javascript'
const BUILD_MS_MAX = 1_800_000
/** The recipe needs none of these, and each would need the headers of a system library. */
const LEFT_OUT = ['optimization', 'debug-symbols', 'ssl', 'gssapi', 'curl', 'zlib', 'zstd', 'lz4-ext']

/**
 * Returns a project within `outer` that also has Confluent's JavaScript client and serializers. The client's install
 * script downloads a binary from GitHub. This compiles the package's sources instead, which needs only npm's registry.
 */
export async function withConfluentClient(outer: Project): Promise<Project> {
  // The npm package of Node.js has the headers with which the client is compiled.
  const node = await nodeOfVersion(versions.node)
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
  const project = projectIn(join(outer.folder, 'confluent'), node)
  symlinkSync(join(directory, 'node_modules'), join(project.folder, 'node_modules'))
  return project
}
