import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { findInstalledPackages, readManifest } from '#src/cli/packaging/packages.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'

test('a package that declares no license fails the build', t => {
  const folder = scratchFolder(t)
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ name: 'ink', version: '1.0.0' }))
  assert.throws(() => readManifest(folder), /ink 1.0.0 declares no license/)
})

test('the installed packages include those of every platform', () => {
  const names = findInstalledPackages().map(({ name }) => name)
  for (const name of ['fs-native-extensions', '@koromix/koffi-linux-arm64', '@koromix/koffi-linux-x64']) {
    assert.ok(names.includes(name), name)
  }
})
