SET timezone = 'Asia/Kolkata';
CREATE TEMP TABLE sample (
  id int, ok bool, small smallint, big bigint, price numeric(9, 2), ratio float8, level real, name text, data bytea,
  ref uuid, day date, clock time, seen timestamp, at timestamptz, took interval, doc json, docb jsonb,
  counts int[], tags text[], flags bool[], grid float8[][], blobs bytea[], moments timestamptz[]
);
INSERT INTO sample VALUES
  (1, true, -32768, 9223372036854775807, 12.50, 1e-5, 0.1, E'Müller, "M"\nline', '\x00ff',
   '123e4567-e89b-12d3-a456-426614174000', '2025-01-31', '09:30:00.25', '2025-01-31 12:00:00.123456',
   '2025-01-31 12:00:00Z', '1 year 2 months 3 days 04:05:06.007', '{"a": [1, null]}', '{"n": 1}',
   '{1,NULL,3}', ARRAY['a', 'b,c', 'say "hi" \', '', 'NULL', NULL], '{t,f}', '{{1.5,NaN},{-Infinity,2}}',
   ARRAY['\x00ff'::bytea], ARRAY['2025-01-31 12:00:00Z'::timestamptz]),
  (2, false, 0, -1, -0.01, 'NaN', 'Infinity', '', '',
   '00000000-0000-0000-0000-000000000000', '1969-12-31', '00:00', '1969-12-31 23:59:59',
   '2025-07-01 00:00:00.5Z', '36 hours', '"text"', '{}', '{}', '{}', '{}', '{}', '{}', '{}');
INSERT INTO sample (id, ratio, name, took) VALUES (3, '-Infinity', ' ', '1 day');
INSERT INTO sample (id) VALUES (4);
COPY sample TO STDOUT (FORMAT csv, HEADER);
