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

test('the installed packages include those of every platform, as optional ones', () => {
  const optional = new Map(findInstalledPackages().map(({ name, isOptional }) => [name, isOptional]))
  assert.equal(optional.get('@node-rs/crc32'), false)
  assert.equal(optional.get('@node-rs/crc32-darwin-arm64'), true)
  assert.equal(optional.get('@node-rs/crc32-win32-x64-msvc'), true)
})
