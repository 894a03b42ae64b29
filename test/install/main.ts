import assert from 'node:assert/strict'
import { cpSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { explainOldNode } from '#src/cli/node-build.js'
import { nodeOfVersion } from '../compat/cache.js'
import { runChecks } from '../compat/packed/checks.js'
import { OFFLINE } from '../compat/packed/project.js'
import { emptyProject, scratchProject } from '../compat/packed/scratch.js'
import { installInto, packedPackage } from '../compat/packed/tarball.js'
import { versions } from '../compat/versions.js'
import { type SuiteContext, temporaryFolder } from '../harness/checks.js'
import { freePort } from '../harness/ports.js'
import { runOrThrow } from '../harness/process.js'
import { Program } from '../harness/program.js'
import { requireMatches } from '../harness/selection.js'
import { defineSuite } from '../harness/suite.js'
import { TEMPLATE, toolChecks } from './tools.js'

/** How many checks run at a time. */
const JOBS = 2

export const suite = defineSuite({
  about: `Installs the package as users do, without a lock file and outside of the working tree, and writes and reads
records with kafkajs. Each TEXT chooses checks by their name.

  the tarball   into an empty project on each Node.js, for the command, import and require
  the git URL   which npm clones and builds; without changes that are not committed
  the refusal   of a Node.js that is too old
  the others    test runners and TypeScript compilers`,
  operands: '[TEXT]...',
  async run(context, { operands }) {
    const overrides = { [`@koromix/koffi-linux-${process.arch}`]: '3.5.1' }
    const tarballOn = (node: string, manifest?: object) => async () =>
      checkInstall(context, node, await packedPackage(), manifest)
    const checks = {
      'the git URL': async () => checkInstall(context, versions.oldestNode, await gitUrl(context)),
      // A newer native package can crash the oldest Node.js.
      'the tarball on the oldest Node.js': tarballOn(versions.oldestNode),
      'the tarball on the latest Node.js': tarballOn(versions.node),
      'an untested version of a native package': tarballOn(versions.oldestNode, { overrides }),
      'the refusal of an older Node.js': () => checkRefusal(context),
      ...toolChecks(context),
    }
    requireMatches(await runChecks(context, checks, JOBS, operands), operands)
  },
})

/** npm clones a repository three times, so it gets one without the history. */
async function gitUrl(context: SuiteContext): Promise<string> {
  const repository = join(temporaryFolder(context, 'install'), 'repository.git')
  await runOrThrow('git', ['clone', '--bare', '--depth=1', `file://${resolve('.')}`, repository])
  return `git+file://${repository}`
}

/** Installs `source` into an empty project with this version of Node.js, and uses the library and the command. */
async function checkInstall(context: SuiteContext, version: string, source: string, manifest?: object): Promise<void> {
  const project = emptyProject(context, await nodeOfVersion(version))
  await installInto(project, [source, `kafkajs@${versions.kafkajs}`], manifest)
  cpSync(TEMPLATE, project.folder, { recursive: true })
  for (const file of ['import.mjs', 'require.cjs']) await project.run(['node', file])

  const port = await freePort(2)
  const command = ['node_modules/.bin/ottla', 'start', '--ephemeral', '--port', String(port)]
  const node = new Program(`install-${port}`, command, { cwd: project.folder, env: { ...project.env, ...OFFLINE } })
  context.defer(() => node.stop('SIGKILL'))
  await node.untilServing(`127.0.0.1:${port}`)
  await project.run(['node', '-e', `require('./records.cjs').writeAndRead(['localhost:${port}'])`])
  assert.equal(await node.stop(), 0, node.lastLines())
}

async function checkRefusal(context: SuiteContext): Promise<void> {
  const project = await scratchProject(context, { libraries: {} })
  const runOn = async (version: string, ...args: string[]) => project.attempt([await nodeOfVersion(version), ...args])
  const refusalOf = (version: string) => `${explainOldNode(version)}\n`

  for (const version of versions.refusedNodes) {
    const { code, stdout, stderr } = await runOn(version, 'node_modules/.bin/ottla', 'start')
    assert.deepEqual({ code, stdout, stderr }, { code: 2, stdout: '', stderr: refusalOf(version) })
  }

  const previous = versions.refusedNodes.at(-1)!
  for (const load of ["await import('ottla')", "require('ottla')"]) {
    const script = `(async () => ${load})().catch(error => console.log(error.message))`
    assert.equal((await runOn(previous, '-e', script)).stdout, refusalOf(previous), load)
  }
}
