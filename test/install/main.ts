import assert from 'node:assert/strict'
import { copyFileSync, cpSync, symlinkSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { explainOldNode } from '#src/cli/node-build.js'
import { nodeOfVersion, npmPackages } from '../compat/cache.js'
import { versions } from '../compat/versions.js'
import { temporaryFolder } from '../harness/checks.js'
import { run, runOrThrow } from '../harness/process.js'
import { matchesAny, requireMatches } from '../harness/selection.js'
import { defineSuite } from '../harness/suite.js'
import { installInto, type Project, packedPackage, projectIn } from './package.js'
import { type NodeName, nodes, projects, tools } from './projects.js'
import { runSteps, type Step } from './steps.js'

const TEMPLATES = 'test/install/projects'
/** Programs that run in every empty project. */
const PROGRAMS = ['command.cjs', 'import.mjs', 'require.cjs']
const KAFKAJS = `kafkajs@${versions.kafkajs}`
/** How many steps run at a time. */
const JOBS = 2

const aliasOf = (node: string): string => node.toLowerCase().replaceAll(/[^a-z0-9]+/g, '-')

/** Returns a project in the temporary folder. */
type ProjectOn = (node: NodeName, name: string) => Project

export const suite = defineSuite({
  about: `Installs the package as users do, without a lock file and outside of the working tree, and writes and reads
records with kafkajs. Each TEXT chooses checks by their name.

  the tarball   into an empty project on each Node.js, for the command, import and require
  the git URL   which npm clones and builds; without changes that are not committed
  the refusal   of a Node.js that is too old
  the others    test runners and TypeScript compilers`,
  operands: '[TEXT]...',
  async run(context, { operands }) {
    const binaries = new Map<string, string>()
    for (const [name, version] of Object.entries(nodes)) binaries.set(name, await nodeOfVersion(version))
    const toolsFolder = await npmPackages('install-tools', tools)
    const tarball = await packedPackage()
    const root = temporaryFolder(context, 'install')
    const projectOn: ProjectOn = (node, name) => projectIn(join(root, aliasOf(name)), binaries.get(node)!)

    const steps = [
      ...emptyProjectSteps(projectOn, tarball, root),
      refusalStep(projectOn, tarball),
      ...toolSteps(projectOn, tarball, toolsFolder),
    ]
    requireMatches(steps, operands)
    const chosen = steps.filter(({ name }) => matchesAny(name, operands))
    await runSteps(context, chosen, JOBS)
  },
})

function emptyProjectSteps(projectOn: ProjectOn, tarball: string, root: string): Step[] {
  const withPrograms = (name: string, node: NodeName, source: string, manifest?: object): Step => ({
    name,
    async run() {
      const project = projectOn(node, name)
      await installInto(project, [source, KAFKAJS], manifest)
      for (const file of ['records.cjs', ...PROGRAMS]) copyFileSync(join(TEMPLATES, file), join(project.folder, file))
      for (const file of PROGRAMS) await project.run(['node', file])
    },
  })
  const overrides = { [`@koromix/koffi-linux-${process.arch}`]: '3.5.1' }
  const repository = join(root, 'repository.git')
  const fromGit = withPrograms('the git URL', 'the oldest Node.js', `git+file://${repository}`)
  const cloneAndInstall = async () => {
    // npm clones a repository three times, so give it one without the history.
    await runOrThrow('git', ['clone', '--bare', '--depth=1', `file://${resolve('.')}`, repository])
    await fromGit.run()
  }
  return [
    { ...fromGit, run: cloneAndInstall },
    ...(Object.keys(nodes) as NodeName[]).map(node => withPrograms(`the tarball on ${node}`, node, tarball)),
    withPrograms('an untested version of a native package', 'the oldest Node.js', tarball, { overrides }),
  ]
}

function refusalStep(projectOn: ProjectOn, tarball: string): Step {
  const refusalOf = (version: string) => `${explainOldNode(version)}\n`
  return {
    name: 'the refusal of an older Node.js',
    async run() {
      const project = projectOn('the latest Node.js', 'refusal')
      await installInto(project, [tarball])
      const runOn = async (version: string, ...args: string[]) =>
        run(await nodeOfVersion(version), args, { cwd: project.folder })

      for (const version of versions.refusedNodes) {
        const { code, stdout, stderr } = await runOn(version, 'node_modules/.bin/ottla', 'start')
        assert.deepEqual({ code, stdout, stderr }, { code: 2, stdout: '', stderr: refusalOf(version) })
      }

      const previous = versions.refusedNodes.at(-1)!
      for (const load of ["await import('ottla')", "require('ottla')"]) {
        const script = `(async () => ${load})().catch(error => console.log(error.message))`
        assert.equal((await runOn(previous, '-e', script)).stdout, refusalOf(previous), load)
      }
    },
  }
}

/** Returns the steps that try the package with other tools. They share one project, which the first step installs. */
function toolSteps(projectOn: ProjectOn, tarball: string, toolsFolder: string): Step[] {
  const shared = projectOn('the oldest Node.js', 'projects')
  const path = (name: string) => join(shared.folder, name)
  const install = async () => {
    symlinkSync(join(toolsFolder, 'node_modules'), path('../node_modules'))
    await installInto(shared, [tarball, KAFKAJS])
    cpSync(TEMPLATES, shared.folder, { recursive: true })
    for (const name of ['program', 'without-node']) {
      copyFileSync(path(`typescript/${name}.ts`), path(`typescript/${name}.mts`))
    }
    for (const copy of [1, 2, 3]) copyFileSync(path('vitest/broker.spec.mjs'), path(`vitest/broker-${copy}.spec.mjs`))
  }
  let installing: Promise<void> | null = null
  return projects.map(({ name, node, files = {}, commands }) => ({
    name,
    async run() {
      installing ??= install()
      await installing
      for (const [file, content] of Object.entries(files)) writeFileSync(path(file), JSON.stringify(content))
      for (const command of commands) await projectOn(node, 'projects').run(command)
    },
  }))
}
