import assert from 'node:assert/strict'
import { dirname } from 'node:path'
import { test } from 'node:test'
import { ownCommand } from '#src/cli/own-command.js'

const { execPath } = process
const PATH = `/usr/local/bin:${dirname(execPath)}`
const BUNDLE = '/shop/dist/bundle/main.cjs'

for (const [name, script, env, expected] of [
  ['a global installation', '/usr/local/bin/ottla', { PATH }, 'ottla'],
  ['a project', '/shop/node_modules/.bin/ottla', { PATH }, 'node_modules/.bin/ottla'],
  ['npx', '/shop/node_modules/.bin/ottla', { PATH: `/shop/node_modules/.bin:${PATH}` }, 'node_modules/.bin/ottla'],
  ['a link in the working directory', '/shop/ottla', { PATH }, './ottla'],
  ['npm run', BUNDLE, { PATH, INIT_CWD: '/shop' }, 'node dist/bundle/main.cjs'],
  ['npm run in a subfolder', BUNDLE, { PATH, INIT_CWD: '/shop/docs' }, `node ${BUNDLE}`],
  ['a path with a space', '/my tools/main.cjs', { PATH }, "node '/my tools/main.cjs'"],
  ['a Node.js that is not on the PATH', BUNDLE, {}, `${execPath} dist/bundle/main.cjs`],
] as const) {
  test(`the command to paste fits ${name}`, () => {
    assert.equal(ownCommand({ argv: [execPath, script], execPath, env, cwd: () => '/shop' }), expected)
  })
}
