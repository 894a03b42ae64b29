const { startBroker } = require('ottla')
const { brokerSpecs } = require('../specs.cjs')

describe('a broker', () => brokerSpecs(startBroker, { beforeAll: before, afterAll: after, test: it }))
