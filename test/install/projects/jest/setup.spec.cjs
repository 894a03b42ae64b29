require('../specs.cjs').setupSpecs(require('ottla/jest'), globalThis, jest)
