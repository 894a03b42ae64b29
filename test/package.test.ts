/** What is in the package that others install. `npm run compat -- install` installs it into real projects. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'

test('the package has the program, the types of the library, options and docs, and nothing else', () => {
  const output = execFileSync('npm', ['pack', '--dry-run', '--json', '--ignore-scripts'], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'ignore'],
  })
  const [{ files }] = JSON.parse(output) as [{ readonly files: readonly { readonly path: string }[] }]
  const paths = files.map(({ path }) => path).filter(path => !/^dist\/bundle\/[\w.-]+\.(js|cjs|cache)$/.test(path))
  assert.deepEqual(paths.sort(), [
    'LICENSE',
    'README.md',
    'config/REFERENCE.md',
    'config/broker-1.properties',
    'config/broker-2.properties',
    'config/broker-3.properties',
    'config/server.properties',
    'dist/bundle/index.d.cts',
    'dist/bundle/index.d.ts',
    'dist/bundle/licenses.txt',
    'docs/acls.md',
    'docs/docker.md',
    'docs/quotas.md',
    'docs/replication.md',
    'docs/sasl.md',
    'docs/security.md',
    'docs/tls.md',
    'package.json',
  ])
})

/** A folder in which 'ottla' is the package that was built. */
function folderOf(context: { after(done: () => void): void }): string {
  const folder = mkdtempSync(join('dist', 'package-'))
  context.after(() => rmSync(folder, { recursive: true }))
  return folder
}

test('the types compile in strict programs of both module systems that have no types of Node.js', context => {
  const folder = folderOf(context)
  const program = `
    import { type Logger, startBroker, startCluster } from 'ottla'
    export async function run(logger: Logger): Promise<string> {
      const broker = await startBroker({ port: 0, options: { 'num.partitions': '3' }, logger })
      const cluster = await startCluster({ brokers: 3, nodeOptions: id => ({ 'broker.rack': String(id) }) })
      await using node = cluster
      await node.addNode({ roles: 'controller' })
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
    const { startBroker, startCluster } = require('ottla')
    import('ottla').then(async imported => {
      assert.deepEqual({ ...imported }, { startBroker, startCluster })
      const broker = await startBroker()
      await broker.close()
    })
  `
  writeFileSync(join(folder, 'program.cjs'), program)
  execFileSync(process.execPath, [join(folder, 'program.cjs')], { encoding: 'utf8', stdio: 'pipe', timeout: 60_000 })
})
