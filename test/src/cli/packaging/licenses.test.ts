import assert from 'node:assert/strict'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { collectLicenses } from '#src/cli/packaging/licenses.js'
import { findBundledPackages } from '#src/cli/packaging/packages.js'
import { scratchFolder, writeInto } from '../../../support/system/scratch-folder.js'

/** Returns the licenses of a bundle that has the index.js of one package. */
function licensesOf(t: TestContext, name: string, files: Record<string, string>): string {
  const folder = join(scratchFolder(t), 'node_modules', name)
  const all = { 'package.json': JSON.stringify({ name, version: '1.0.0', license: 'ISC' }), 'index.js': '', ...files }
  for (const [file, text] of Object.entries(all)) writeInto(folder, file, text)
  return collectLicenses(findBundledPackages([join(folder, 'index.js')]))
}

test('a missing or empty license text fails the build', t => {
  for (const files of [{}, { LICENSE: '\n' }, { NOTICE: 'By Ann' }]) {
    assert.throws(() => licensesOf(t, 'ink', files), /ink 1.0.0 has no license text/)
  }
})

test('a supplied text is not used after its package has changed license', t => {
  assert.throws(() => licensesOf(t, '@bufbuild/protobuf', {}), /has no license text/)
})

test('all license files, notices and legal comments are kept, each once', t => {
  const code = '// Copyright Bob\r\n// Keep this.\nrun()\n/* A remark. */\n/*! @license Eve */\n/*! @license Eve */'
  const text = licensesOf(t, 'ink', { 'LICENSE-A': 'First', 'LICENSE-B': 'Second', NOTICE: 'By Ann', 'index.js': code })
  assert.deepEqual(text.trimEnd().split('\n\n'), [
    'ink 1.0.0 (ISC)',
    'First',
    'Second',
    'By Ann',
    '// Copyright Bob\n// Keep this.',
    '/*! @license Eve */',
  ])
})
