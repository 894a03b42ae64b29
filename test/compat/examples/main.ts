import assert from 'node:assert/strict'
import { cpSync, existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { check, temporaryFolder } from '../../harness/checks.js'
import { toggle } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { projectIn } from '../../install/package.js'
import { visibleNames } from '../../support/system/visible-names.js'
import { installPackage, PACKAGES } from '../manual/project.js'
import { followPage } from '../tutorials/follow.js'
import { buildWheel, createEnvironment } from '../wheel/environment.js'
import { followWithoutDocker } from './compose.js'

const INSTALL_BLOCK = /^```sh\n.*?^```$/ms

export const suite = defineSuite({
  about: 'Copies each project of examples/ and follows its README.',
  operands: '[NAME]...',
  flags: {
    install: toggle("run the README's install commands, instead of using cached packages of the same versions"),
  },
  async run(context, { flags, operands }) {
    const names = operands.length > 0 ? operands : visibleNames('examples').filter(name => name !== 'README.md')
    const node = process.execPath
    const root = temporaryFolder(context, 'examples')
    await (flags.install ? buildWheel('dist') : installPackage(root))
    for (const name of names) {
      await check(context, `examples/${name}`, async () => {
        const project = projectIn(join(root, 'projects', name), node)
        cpSync(join('examples', name), project.folder, { recursive: true })
        const page = readFileSync(join(project.folder, 'README.md'), 'utf8')
        if (name === 'compose') return followWithoutDocker(page.replace(INSTALL_BLOCK, ''), project)
        if (flags.install) return followPage(page, project)
        await useCachedPackages(project.folder)
        await followPage(page.replace(INSTALL_BLOCK, ''), project)
      })
    }
  },
})

/**
 * Provides an example's packages from the cache. For a Python example, it installs them. For a Node.js example, it only
 * checks that the cached npm packages have the required versions.
 */
async function useCachedPackages(folder: string): Promise<void> {
  const requirements = join(folder, 'requirements.txt')
  if (existsSync(requirements)) {
    await createEnvironment(join(folder, '.venv'), [await buildWheel(folder), '-r', requirements])
    return
  }
  const { dependencies, devDependencies } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
  for (const [name, version] of Object.entries({ ...dependencies, ...devDependencies })) {
    assert.equal(version, PACKAGES[name], `the example needs ${name} ${version}, but the cache has ${PACKAGES[name]}`)
  }
}
