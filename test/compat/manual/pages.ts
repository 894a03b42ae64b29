/** Gives each kind of page the project that its reader has, and follows the page there. */
import assert from 'node:assert/strict'
import { cpSync, existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { SuiteContext } from '../../harness/checks.js'
import { examplesOf, findSection } from '../../support/markdown.js'
import { followPage } from '../packed/follow.js'
import type { Project } from '../packed/project.js'
import { emptyProject, LIBRARIES, scratchProject, TEST_MS_MAX } from '../packed/scratch.js'
import { assertPortsAreFree } from '../packed/terminal.js'
import { buildWheel, pipInstall } from '../packed/wheel.js'
import { followWithoutDocker } from './compose.js'
import { CONFLUENT_CLIENT, withConfluentClient } from './confluent-client.js'

/** The ports of the tutorials that start nodes. */
const PORTS = [8080, 9092, 9093, 9094, 9192, 9193, 9194]
const README_SECTIONS = ['make-kafka-fail-in-a-test', 'find-the-records-that-your-consumer-loses']
/** The README's commands for the installation. A tutorial that has the same ones need not run them again. */
const NPM_INSTALL =
  /^npm pack --silent --ignore-scripts \/path\/to\/ottla\nnpm install --save-dev \.\/ottla-\*\.tgz( kafkajs)?$/m
const INSTALL_BLOCK = /^```sh\n.*?^```$/ms

/** What a project has before it copies an example of a guide. */
const CONFIGS = {
  'package.json': { private: true, jest: { testTimeout: TEST_MS_MAX } },
  'vitest.config.mjs': `export default { test: { testTimeout: ${TEST_MS_MAX}, hookTimeout: ${TEST_MS_MAX} } }`,
  'tsconfig.json': {
    compilerOptions: {
      module: 'commonjs',
      target: 'es2022',
      strict: true,
      esModuleInterop: true,
      experimentalDecorators: true,
      emitDecoratorMetadata: true,
      types: ['jest', 'node'],
    },
  },
}

function withShownOutput(page: string): string {
  assert.match(page, /^```console$/m, 'the page shows no output to compare')
  return page
}

export async function followTutorial(context: SuiteContext, path: string, mustInstall: boolean): Promise<void> {
  const page = withShownOutput(readFileSync(path, 'utf8'))
  if (path === 'README.md') {
    // The README's reader has a project.
    const project = emptyProject(context)
    project.write({ 'package.json': {} })
    return followPage(withShownOutput(README_SECTIONS.map(name => findSection(page, name)).join('\n')), project)
  }
  if (page.includes('localhost:9092')) await assertPortsAreFree(PORTS)
  const [commands, client] = NPM_INSTALL.exec(page) ?? []
  if (mustInstall || commands === undefined) return followPage(page, emptyProject(context))
  const libraries = client === undefined ? {} : { kafkajs: LIBRARIES.kafkajs! }
  await followPage(page.replace(commands, '\n'), await scratchProject(context, { libraries }))
}

/** Without `mustInstall`, the example gets its packages from the cache, which must have the versions that it requires. */
export async function followExample(context: SuiteContext, folder: string, mustInstall: boolean): Promise<void> {
  const page = withShownOutput(readFileSync(join(folder, 'README.md'), 'utf8'))
  const afterInstall = page.replace(INSTALL_BLOCK, '')
  const has = (file: string) => existsSync(join(folder, file))
  const project = has('package.json') && !mustInstall ? await scratchProject(context) : emptyProject(context)
  cpSync(folder, project.folder, { recursive: true })
  if (has('compose.yaml')) return followWithoutDocker(afterInstall, project)

  if (has('requirements.txt')) {
    const wheel = await buildWheel(mustInstall ? 'dist' : project.folder)
    if (!mustInstall) await pipInstall(project, [wheel, '-r', 'requirements.txt'])
  } else {
    const { dependencies, devDependencies } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
    for (const [name, version] of Object.entries({ ...dependencies, ...devDependencies })) {
      assert.equal(
        version,
        LIBRARIES[name],
        `the example needs ${name} ${version}, but the cache has ${LIBRARIES[name]}`,
      )
    }
  }
  await followPage(mustInstall ? page : afterInstall, project)
}

export async function guideProject(context: SuiteContext, template?: string): Promise<Project> {
  const project = await scratchProject(context, { template })
  project.write(CONFIGS)
  return project
}

/** Runs either the examples that need Confluent's client, or all others. */
export async function followGuide(context: SuiteContext, path: string, withConfluent = false): Promise<void> {
  const page = readFileSync(path, 'utf8')
  const project = await guideProject(context)
  const blocks = examplesOf(page).filter(({ code }) => code.includes(CONFLUENT_CLIENT) === withConfluent)
  await followPage(page, withConfluent ? await withConfluentClient(project) : project, blocks)
}
