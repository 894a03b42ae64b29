import assert from 'node:assert/strict'
import { test } from 'node:test'
import { checkContentType, chooseResponseType, REGISTRY_JSON } from '#src/services/registry/rest/media-types.js'

test('the response has the type that the client prefers', () => {
  for (const accept of [undefined, '*/*', 'text/html, *; q=.2', `application/json;q=0.5, ${REGISTRY_JSON}`]) {
    assert.equal(chooseResponseType(accept), REGISTRY_JSON)
  }
  assert.equal(chooseResponseType('Application/JSON, text/plain, */*'), 'application/json')
  for (const accept of ['text/plain', 'application/json;q=0'])
    assert.throws(() => chooseResponseType(accept), { code: 406 })
})

test('the content types of HTML forms are refused', () => {
  checkContentType('application/json; charset=utf-8')
  for (const type of ['text/plain', 'application/x-www-form-urlencoded', 'multipart/form-data']) {
    assert.throws(() => checkContentType(type), { code: 415 })
  }
})
