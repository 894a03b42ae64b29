import { formatSteps, protobuf } from './step.js'

const message = (body: string) => protobuf(`message M { ${body} }`)
const oldMessage = (body: string) => protobuf(`message M { ${body} }`, 'proto2')

export const protobufSteps = formatSteps('protobuf', {
  texts: {
    order: protobuf('package a.b; enum E { Z = 0; B = 2; A = 1; } message M { message N {} N n = 2; E e = 1; }'),
    comments: protobuf('// one\r\nmessage M { /* two */ int32 a = 0x10; // three\r\n}'),
    options: protobuf(
      'option java_package = "x"; option go_package = "y"; message M { repeated int32 a = 1 [packed = false, deprecated = true, json_name = "b"]; }',
    ),
    members: message(
      'reserved 9, 20 to max; reserved "x"; oneof o { int32 b = 4; M a = 3; } map<string, M> m = 2; optional bool c = 1;',
    ),
    service: protobuf('message M {} service S { rpc Call (stream M) returns (M) { option deprecated = true; } }'),
    'well-known': protobuf(
      'import "google/type/date.proto"; import "google/protobuf/timestamp.proto"; message M { google.protobuf.Timestamp a = 1; google.type.Date b = 2; }',
    ),
    meta: protobuf(
      'import "confluent/meta.proto"; message M { int32 a = 1 [(confluent.field_meta) = { tags: ["PII"], doc: "text" }]; }',
    ),
    defaults: oldMessage('optional string a = 1 [default = "a\\n\\"b"]; required double b = 2 [default = -1.50];'),
    extension: protobuf('message M { extensions 10 to 20; } extend M { optional int32 a = 10; }', 'proto2'),
    'no-syntax': { schemaType: 'PROTOBUF', schema: 'message M { optional int32 a = 1; }' },
    'only-enum': protobuf('enum E { A = 0; }'),
    'unknown-type': message('Missing a = 1;'),
    'same-number': message('int32 a = 1; int32 b = 1;'),
    'no-number': message('int32 a;'),
    truncated: protobuf('message M {'),
  },
  families: {
    scalar: ['int32', 'uint64', 'sint32', 'string', 'bytes'].map(type => message(`${type} a = 1;`)),
    kind: ['M', 'message N {} N', 'enum E { A = 0; } E', 'int32', 'map<string, int32>'].map(type =>
      message(`${type} a = 1;`),
    ),
    label: ['optional int32 a = 1;', 'required int32 a = 1;', 'repeated int32 a = 1;', ''].map(oldMessage),
    oneof: [
      'int32 a = 1; int32 b = 2;',
      'oneof o { int32 a = 1; int32 b = 2; }',
      'oneof o { int32 a = 1; } int32 b = 2;',
      'oneof o { int32 a = 1; }',
    ].map(message),
    file: ['message M {} message N {}', 'message M {}', 'package p; message M {}'].map(text => protobuf(text)),
  },
})
