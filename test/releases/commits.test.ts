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

test('each version of the changelog has a date, its upgrade notes and then its changes', () => {
  for (const section of readFileSync('CHANGELOG.md', 'utf8').split(/^## /m).slice(1)) {
    const title = section.slice(0, section.indexOf('\n'))
    assert.match(title, /^\d+\.\d+\.\d+ - \d{4}-\d\d-\d\d$/)
    assert.deepEqual(section.match(/^#.*/gm), ['### Upgrade notes', '### Changes'], title)
    assert.match(section, /^.*\n\n### Upgrade notes\n\n[^#].*\n\n### Changes\n\n\S/s, `${title} has an empty part`)
  }
})

test('each earlier version of the changelog has a commit', () => {
  assert.deepEqual(Object.keys(RELEASE_COMMITS), earlier)
})
