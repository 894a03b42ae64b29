import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ShippedPackage } from '#src/cli/packaging/packages.js'
import { buildImageSbom, buildSbom, type Sbom } from '#src/cli/packaging/sbom.js'

const OWN = { name: 'ottla', version: '1.0.0', license: 'Apache-2.0' }

function installed(name: string): ShippedPackage {
  return { name, version: '2.0.0', license: 'MIT', folder: `node_modules/${name}`, bundledFiles: [] }
}

function bundled(name: string, checkout: string): ShippedPackage {
  const folder = `${checkout}/node_modules/${name}`
  return { ...installed(name), folder, bundledFiles: [`${folder}/index.js`] }
}

const purlsIn = (text: string) => (JSON.parse(text) as Sbom).components.map(({ purl }) => purl)

test('the SBOM depends on neither the order of the modules nor the place of the checkout', () => {
  const first = buildSbom(OWN, [bundled('ink', '/one'), bundled('pen', '/one')])
  assert.equal(buildSbom(OWN, [bundled('pen', '/two'), bundled('ink', '/two')]), first)
})

test('a package that is both bundled and installed is one component', () => {
  const sbom = buildSbom(OWN, [bundled('@desk/ink', '/one'), installed('@desk/ink')])
  assert.deepEqual(purlsIn(sbom), ['pkg:npm/%40desk/ink@2.0.0'])
})

test('the SBOM of an image has Node.js, and no packages of other platforms', () => {
  const sbom = JSON.parse(buildSbom(OWN, [bundled('ink', '/one'), installed('linux'), installed('windows')]))
  const ofImage = buildImageSbom(sbom, '24.1.0', path => ['dist/bundle', 'node_modules/linux'].includes(path))
  assert.deepEqual(purlsIn(ofImage), ['pkg:generic/node@24.1.0', 'pkg:npm/ink@2.0.0', 'pkg:npm/linux@2.0.0'])
})

test('each content has its own serial number', () => {
  const ofPackage: Sbom = JSON.parse(buildSbom(OWN, [installed('ink')]))
  const ofImage: Sbom = JSON.parse(buildImageSbom(ofPackage, '24.1.0', () => true))
  assert.match(ofPackage.serialNumber, /^urn:uuid:[\da-f]{8}-[\da-f]{4}-5[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/)
  assert.notEqual(ofImage.serialNumber, ofPackage.serialNumber)
})

test('an installed package has the scope that scanners check', () => {
  const { components }: Sbom = JSON.parse(buildSbom(OWN, [installed('ink')]))
  assert.equal(components[0]!.scope, 'required')
})
