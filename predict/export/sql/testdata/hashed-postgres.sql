SELECT input.*,
  CASE WHEN _parley24 THEN NULL ELSE _parley23 END AS prediction,
  CASE WHEN _parley24 THEN NULL ELSE CASE WHEN _parley23 > 0.3e0 THEN 1 ELSE 0 END END AS "class"
FROM "shop"."order" AS input
CROSS JOIN LATERAL (SELECT
    CAST(input."a" AS TEXT) AS _parley1,
    CAST(input."b" AS TEXT) AS _parley5,
    CAST(input."x" AS TEXT) AS _parley16
  OFFSET 0) AS _parley_step1
CROSS JOIN LATERAL (SELECT
    normalize(_parley1, NFC) AS _parley2,
    normalize(_parley5, NFC) AS _parley6,
    CASE WHEN trim(_parley16) IN ('NA', 'N/A', 'n/a', '#N/A', '<NA>', 'NaN', 'nan', '?', 'NULL', 'null', 'None', '-', E'\\N', '', 'na', 'NAN', 'N.A.', 'n.a.', 'none', 'NONE', 'Null', 'nil', 'NaT', '#NA', '-nan', '-NaN', '--', '.', '(null)') THEN NULL ELSE trim(_parley16) END AS _parley17
  OFFSET 0) AS _parley_step2
CROSS JOIN LATERAL (SELECT
    CASE WHEN lower(_parley2) IN ('true', 'false') THEN lower(_parley2) ELSE regexp_replace(_parley2, '^(-?[0-9]+)[.]0+$', E'\\1', 'g') END AS _parley3,
    CASE WHEN lower(_parley6) IN ('true', 'false') THEN lower(_parley6) ELSE regexp_replace(_parley6, '^(-?[0-9]+)[.]0+$', E'\\1', 'g') END AS _parley7,
    CASE WHEN _parley17 ~ '^[+-]?(?:[0-9]+[.]?[0-9]*|[.][0-9]+)(?:[eE][+-]?[0-9]{1,3})?$' THEN CASE WHEN length(_parley17) < 30 AND strpos(lower(_parley17), 'e') = 0 THEN CAST(_parley17 AS FLOAT8) WHEN abs(CAST(_parley17 AS NUMERIC)) < 1e-290 THEN 0 WHEN abs(CAST(_parley17 AS NUMERIC)) < 1e290 THEN CAST(_parley17 AS FLOAT8) END END AS _parley18
  OFFSET 0) AS _parley_step3
CROSS JOIN LATERAL (SELECT
    CASE lower(_parley3) WHEN 'true' THEN '1' WHEN 'false' THEN '0' ELSE _parley3 END AS _parley4,
    CASE lower(_parley7) WHEN 'true' THEN '1' WHEN 'false' THEN '0' ELSE _parley7 END AS _parley8,
    CASE WHEN lower(_parley17) IN ('-inf', '-infinity', '-∞') THEN 1 WHEN lower(_parley17) IN ('inf', 'infinity', '∞', '+inf', '+infinity', '+∞') THEN 2 ELSE _parley18 END AS _parley19
  OFFSET 0) AS _parley_step4
CROSS JOIN LATERAL (SELECT
    ARRAY(SELECT encode(convert_to(_parley_x, 'UTF8'), 'hex') FROM unnest(ARRAY['a=' || COALESCE(_parley4, '(missing)'), 'a×b=' || COALESCE(_parley4, '(missing)') || '×' || COALESCE(_parley8, '(missing)')]) AS _parley_x) AS _parley9,
    CASE WHEN _parley19 IS NULL THEN 1.5e0 ELSE _parley19 END AS _parley20
  OFFSET 0) AS _parley_step5
CROSS JOIN LATERAL (SELECT
    ARRAY(SELECT (((WITH RECURSIVE steps(_parley_i, _parley_h) AS (SELECT 0, CAST(0 AS BIGINT) UNION ALL SELECT _parley_i + 1, (((((_parley_h # (((((((CAST(CAST('x' || substr(_parley_x || '00000000', 8 * _parley_i + 7, 2) || substr(_parley_x || '00000000', 8 * _parley_i + 5, 2) || substr(_parley_x || '00000000', 8 * _parley_i + 3, 2) || substr(_parley_x || '00000000', 8 * _parley_i + 1, 2) AS BIT(32)) AS BIGINT) * -862048943) & 4294967295) << 15) | (((CAST(CAST('x' || substr(_parley_x || '00000000', 8 * _parley_i + 7, 2) || substr(_parley_x || '00000000', 8 * _parley_i + 5, 2) || substr(_parley_x || '00000000', 8 * _parley_i + 3, 2) || substr(_parley_x || '00000000', 8 * _parley_i + 1, 2) AS BIT(32)) AS BIGINT) * -862048943) & 4294967295) >> 17)) & 4294967295) * 461845907) & 4294967295)) << 13) | ((_parley_h # (((((((CAST(CAST('x' || substr(_parley_x || '00000000', 8 * _parley_i + 7, 2) || substr(_parley_x || '00000000', 8 * _parley_i + 5, 2) || substr(_parley_x || '00000000', 8 * _parley_i + 3, 2) || substr(_parley_x || '00000000', 8 * _parley_i + 1, 2) AS BIT(32)) AS BIGINT) * -862048943) & 4294967295) << 15) | (((CAST(CAST('x' || substr(_parley_x || '00000000', 8 * _parley_i + 7, 2) || substr(_parley_x || '00000000', 8 * _parley_i + 5, 2) || substr(_parley_x || '00000000', 8 * _parley_i + 3, 2) || substr(_parley_x || '00000000', 8 * _parley_i + 1, 2) AS BIT(32)) AS BIGINT) * -862048943) & 4294967295) >> 17)) & 4294967295) * 461845907) & 4294967295)) >> 19)) & 4294967295) * 5 + 3864292196) & 4294967295 FROM steps WHERE _parley_i < (length(_parley_x) >> 3)) SELECT _parley_h FROM steps WHERE _parley_i = (length(_parley_x) >> 3)) # (((((((CAST(CAST('x' || substr(_parley_x || '00000000', 8 * (length(_parley_x) >> 3) + 7, 2) || substr(_parley_x || '00000000', 8 * (length(_parley_x) >> 3) + 5, 2) || substr(_parley_x || '00000000', 8 * (length(_parley_x) >> 3) + 3, 2) || substr(_parley_x || '00000000', 8 * (length(_parley_x) >> 3) + 1, 2) AS BIT(32)) AS BIGINT) * -862048943) & 4294967295) << 15) | (((CAST(CAST('x' || substr(_parley_x || '00000000', 8 * (length(_parley_x) >> 3) + 7, 2) || substr(_parley_x || '00000000', 8 * (length(_parley_x) >> 3) + 5, 2) || substr(_parley_x || '00000000', 8 * (length(_parley_x) >> 3) + 3, 2) || substr(_parley_x || '00000000', 8 * (length(_parley_x) >> 3) + 1, 2) AS BIT(32)) AS BIGINT) * -862048943) & 4294967295) >> 17)) & 4294967295) * 461845907) & 4294967295)) # (length(_parley_x) >> 1)) FROM unnest(_parley9) AS _parley_x) AS _parley10,
    CAST(CAST(CASE WHEN abs(_parley20) < 2e-38 THEN 0 WHEN abs(_parley20) < 3.4e38 THEN _parley20 END AS REAL) AS FLOAT8) AS _parley21
  OFFSET 0) AS _parley_step6
CROSS JOIN LATERAL (SELECT
    ARRAY(SELECT (((_parley_x # (_parley_x >> 16)) * -2048144789) & 4294967295) FROM unnest(_parley10) AS _parley_x) AS _parley11,
    (_parley18 IS NULL AND _parley17 IS NOT NULL AND NOT lower(_parley17) IN ('-inf', '-infinity', '-∞') AND NOT lower(_parley17) IN ('inf', 'infinity', '∞', '+inf', '+infinity', '+∞'))
      OR (abs(_parley18) > 3.4028234663852886e+38)
      OR (_parley21 IS NULL) AS _parley24
  OFFSET 0) AS _parley_step7
CROSS JOIN LATERAL (SELECT
    ARRAY(SELECT (((_parley_x # (_parley_x >> 13)) * -1028477387) & 4294967295) FROM unnest(_parley11) AS _parley_x) AS _parley12
  OFFSET 0) AS _parley_step8
CROSS JOIN LATERAL (SELECT
    ARRAY(SELECT (_parley_x # (_parley_x >> 16)) FROM unnest(_parley12) AS _parley_x) AS _parley13
  OFFSET 0) AS _parley_step9
CROSS JOIN LATERAL (SELECT
    ARRAY(SELECT CAST(CAST('{"1":1,"2":2,"3":3,"4":4,"5":5,"6":6,"7":7}' AS JSONB) ->> (CAST(least(_parley_x & 7, 4294967294) AS TEXT)) AS INTEGER) FROM unnest(_parley13) AS _parley_x) AS _parley14
  OFFSET 0) AS _parley_step10
CROSS JOIN LATERAL (SELECT
    ARRAY(SELECT COALESCE(CAST((CAST('{0.25,0.5,0.75,1,1.25,1.5,1.75}' AS REAL[]))[_parley_x] AS FLOAT8), 0) FROM unnest(_parley14) AS _parley_x) AS _parley15
  OFFSET 0) AS _parley_step11
CROSS JOIN LATERAL (SELECT
    -1
      + _parley15[1] * 1
      + _parley15[2] * 1
      + 0.75e0 * _parley21 AS _parley22
  OFFSET 0) AS _parley_step12
CROSS JOIN LATERAL (SELECT
    1 / (1 + exp(least(greatest(-_parley22, -300), 300))) AS _parley23
  OFFSET 0) AS _parley_step13
