/** What is in the package that others install. `npm run compat -- install` installs it into real projects. */
import assert from 'node:assert/strict'
import { execFileSync, execSync } from 'node:child_process'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import { type TestContext, test } from 'node:test'
import type { Sbom } from '#src/cli/packaging/sbom.js'
import { scratchFolder } from './support/system/scratch-folder.js'

function packedPaths(): string[] {
  const output = execSync('npm pack --dry-run --json --ignore-scripts', {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'ignore'],
  })
  const [{ files }] = JSON.parse(output) as [{ readonly files: readonly { readonly path: string }[] }]
  return files.map(({ path }) => path)
}

const packed = packedPaths()

test('the pages of the package link only to files that it has', () => {
  const broken = packed
    .filter(page => page.endsWith('.md'))
    .flatMap(page =>
      [...readFileSync(page, 'utf8').matchAll(/\]\((?!https?:)([^)#]+)[^)]*\)/g)]
        .filter(([, link]) => !packed.includes(posix.join(page, '..', link!)))
        .map(([, link]) => `${page}: ${link}`),
    )
  assert.deepEqual(broken, [])
})

test('the package has the program, the types of the library, options, deployments and docs, and nothing else', () => {
  const built = /^dist\/bundle\/([\w.-]+\.(js|cjs|cache)|console\/[\w.-]+\.(gz|br))$/
  const manual = /^docs\/([\w/-]+\.md|images\/[\w-]+\.(png|svg))$|^examples\/(?!.*(node_modules|__pycache__|lock))/
  const paths = packed.filter(path => !built.test(path) && !manual.test(path) && !path.startsWith('deploy/helm/ottla/'))
  assert.deepEqual(paths.sort(), [
    'CHANGELOG.md',
    'CONTRIBUTING.md',
    'LICENSE',
    'README.md',
    'SECURITY.md',
    'config/REFERENCE.md',
    'config/broker-1.properties',
    'config/broker-2.properties',
    'config/broker-3.properties',
    'config/grafana-dashboard.json',
    'config/prometheus-alerts.yml',
    'config/seed.schema.json',
    'config/server.properties',
    'deploy/systemd/install',
    'deploy/systemd/ottla-backup.service',
    'deploy/systemd/ottla-backup.timer',
    'deploy/systemd/ottla.service',
    'dist/bundle/console/licenses.txt',
    'dist/bundle/index.d.cts',
    'dist/bundle/index.d.ts',
    'dist/bundle/jest.d.cts',
    'dist/bundle/jest.d.ts',
    'dist/bundle/licenses.txt',
    'dist/bundle/sbom.cdx.json',
    'dist/bundle/vitest.d.cts',
    'dist/bundle/vitest.d.ts',
    'docker-compose.secure.yml',
    'docker-compose.yml',
    'package.json',
    'protocol/ottla/README.md',
    'test/bench/RESULTS.md',
  ])
})

test("the licenses have the Apache text and Google's BSD notice for @bufbuild/protobuf", () => {
  const entries = readFileSync('dist/bundle/licenses.txt', 'utf8').split(/^-{80}\n\n/m)
  const protobuf = entries.find(entry => entry.startsWith('@bufbuild/protobuf '))!
  assert.match(protobuf, /TERMS AND CONDITIONS FOR USE/)
  assert.match(protobuf, /Copyright 2008 Google Inc.*Redistributions in binary form/s)
})

test('the SBOM lists the packages in the scripts, those in the console and the installed ones, but no tools', () => {
  const { components }: Sbom = JSON.parse(readFileSync('dist/bundle/sbom.cdx.json', 'utf8'))
  const listed = components.map(({ name }) => name)
  const inScripts = ['commander', 'sonic-boom', '@bufbuild/protobuf']
  const { dependencies, optionalDependencies } = JSON.parse(readFileSync('package.json', 'utf8'))
  const shipped = [...inScripts, 'preact', 'uplot', ...Object.keys({ ...dependencies, ...optionalDependencies })]

  assert.deepEqual(
    shipped.filter(name => !listed.includes(name)),
    [],
  )
  assert.ok(!listed.includes('typescript'))
})

/** Returns the package names in the first column of a section's table. `-arm64` is a variant of the name before it. */
function packagesInTable(page: string, heading: string): string[] {
  const section = readFileSync(page, 'utf8').split(`\n## ${heading}\n`)[1]!.split('\n## ')[0]!
  const column = section.match(/^\| `[^|]+/gm)!.join('')
  const spelledOut = column.replace(/`([^`]+)-x64`, `-arm64`/, '`$1-x64`, `$1-arm64`')
  return [...spelledOut.matchAll(/`([^`]+)`/g)].map(([, name]) => name!).sort()
}

test('the table of bundled dependencies names the development dependencies that the SBOM has', () => {
  const { components }: Sbom = JSON.parse(readFileSync('dist/bundle/sbom.cdx.json', 'utf8'))
  const { devDependencies } = JSON.parse(readFileSync('package.json', 'utf8'))
  const bundled = Object.keys(devDependencies).filter(name => components.some(one => one.name === name))
  assert.deepEqual(packagesInTable('docs/internals/dependencies.md', 'Bundled dependencies'), bundled.sort())
})

test('the table of installed dependencies names those of package.json', () => {
  const { dependencies, optionalDependencies } = JSON.parse(readFileSync('package.json', 'utf8'))
  const installed = Object.keys({ ...dependencies, ...optionalDependencies })
  assert.deepEqual(packagesInTable('docs/start/install.md', 'Dependencies'), installed.sort())
})

const folderOf = (context: TestContext) => scratchFolder(context, join('dist', 'package-'))

test('the types compile in strict programs of both module systems that have no types of Node.js', context => {
  const folder = folderOf(context)
  const program = `
    import { type Logger, startBroker, startCluster, TimeoutError } from 'ottla'
    export const codeOf = (error: unknown) => (error instanceof TimeoutError ? error.code satisfies 'OTTLA_TIMEOUT' : null)
    export async function run(logger: Logger): Promise<string> {
      const broker = await startBroker({ port: 0, options: { 'num.partitions': '3' }, logger })
      const cluster = await startCluster({ brokers: 3, nodeOptions: id => ({ 'broker.rack': String(id) }) })
      await using node = cluster
      await node.addNode({ roles: 'controller' })
      // @ts-expect-error: without schemas, a value is text.
      void (await broker.records('t'))[0]!.value!.amount
      void (await broker.records('t', { keyFormat: 'long' }))[0]!.key.toFixed()
      const typed = await startBroker({ schemas: { a: 'a.avsc', b: [{ type: 'int' }], c: { file: 'c', compatibility: 'FULL' } } })
      await typed.produce('t', { key: 1n, value: { at: new Date() }, keyFormat: 'long' }, { valueVersion: 1 })
      void (await typed.records('t', { filter: 'key > 0' }))[0]!.value.amount
      // @ts-expect-error: the names of arguments are checked.
      await startBroker({ schema: {} })
      await broker.stop().then(broker.start)
      await broker.close()
      const brokers: string[] = broker.brokers
      return brokers.join()
    }
  `
  for (const file of ['program.mts', 'program.cts']) writeFileSync(join(folder, file), program)
  const options = { module: 'nodenext', target: 'es2022', lib: ['es2022'], types: [], strict: true, noEmit: true }
  const config = { compilerOptions: { ...options, skipLibCheck: false }, include: ['program.*'] }
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify(config))
  execFileSync('node_modules/.bin/tsc', ['-p', folder], { encoding: 'utf8', stdio: 'pipe' })
})

test('import and require give the same functions, and the broker that they start can be closed', context => {
  const folder = folderOf(context)
  const program = `
    const assert = require('node:assert/strict')
    const { startBroker, startCluster, ...errors } = require('ottla')
    import('ottla').then(async imported => {
      assert.deepEqual({ ...imported }, { startBroker, startCluster, ...errors })
      assert.deepEqual(Object.keys(errors), ['ConfigError', 'OperationError', 'RefusedError', 'StartError', 'TimeoutError'])
      await assert.rejects(startBroker({ options: { 'num.partitions': 0 } }), errors.ConfigError)
      const broker = await startBroker()
      await broker.close()
    })
  `
  writeFileSync(join(folder, 'program.cjs'), program)
  execFileSync(process.execPath, [join(folder, 'program.cjs')], { encoding: 'utf8', stdio: 'pipe', timeout: 60_000 })
})

test('a node without options for them loads no admin commands, test controls, metrics, registry or console', () => {
  const program = `
    import { CompiledScripts } from './dist/src/cli/compiled-scripts.js'
    const scripts = new CompiledScripts(process.cwd() + '/dist/bundle', '', ({ cachePath }) => console.log(cachePath))
    const args = ['start', '--ephemeral', '--host', '127.0.0.1', '--port', '0', '--log-level', 'silent']
    const onReady = () => process.kill(process.pid, 'SIGTERM')
    await scripts.load('program.cjs').run(args, { root: new URL('.', import.meta.url), onReady })
  `
  const output = execFileSync(process.execPath, ['--input-type=module', '-e', program], {
    encoding: 'utf8',
    timeout: 60_000,
  })
  const textOf = (paths: readonly string[]) => paths.map(path => readFileSync(path, 'latin1')).join()
  const loaded = textOf([...output.matchAll(/^(.*)\.\w{16}\.v[\w.-]+\.cache$/gm)].map(match => `${match[1]}.cjs`))
  const all = textOf(
    readdirSync('dist/bundle')
      .filter(name => name !== 'console')
      .map(name => join('dist/bundle', name)),
  )
  assert.ok(loaded.includes('function createBroker('))
  for (const text of [
    'function addAdminCommands(',
    'loseResponse',
    'function applySeed(',
    '# TYPE ',
    'function registryRoutes(',
    'function startConsole(',
  ]) {
    assert.deepEqual([all.includes(text), loaded.includes(text)], [true, false], text)
  }
})
