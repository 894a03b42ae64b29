import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { RELEASE_COMMITS } from './commits.js'

const find = (path: string, pattern: RegExp) => [...readFileSync(path, 'utf8').matchAll(pattern)].map(match => match[1])
const [current, ...earlier] = find('CHANGELOG.md', /^## (\d\S+)/gm)

test('the command, the chart and its guide have the newest version of the changelog', () => {
  const printed = execFileSync(process.execPath, ['dist/bundle/main.cjs', '--version'], { encoding: 'utf8' })
  assert.equal(printed.trim(), current)
  assert.deepEqual(find('deploy/helm/ottla/Chart.yaml', /^(?:version|appVersion): (.*)/gm), [current, current])
  assert.ok(find('docs/operate/kubernetes.md', /ottla:(\d+\.\d+\.\d+)/g).includes(current))
})

test('each earlier version of the changelog has a commit', () => {
  assert.deepEqual(Object.keys(RELEASE_COMMITS), earlier)
})
