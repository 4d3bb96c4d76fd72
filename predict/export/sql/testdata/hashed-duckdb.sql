SELECT * EXCLUDE (_parley1, _parley2, _parley3, _parley4, _parley5, _parley6, _parley7, _parley8, _parley9, _parley10, _parley11, _parley12, _parley13, _parley14, _parley15, _parley16, _parley17, _parley18, _parley19, _parley20, _parley21, _parley22, _parley23, _parley24),
  CASE WHEN _parley24 THEN NULL ELSE _parley23 END AS prediction,
  CASE WHEN _parley24 THEN NULL ELSE CASE WHEN _parley23 > 0.3e0 THEN 1 ELSE 0 END END AS "class"
FROM (SELECT *,
    1 / (1 + exp(least(greatest(-_parley22, -300), 300))) AS _parley23
FROM (SELECT *,
    -1
      + _parley15[1] * 1
      + _parley15[2] * 1
      + 0.75e0 * _parley21 AS _parley22
FROM (SELECT *,
    list_transform(_parley14, lambda _parley_x: COALESCE(CAST((CAST('[0.25,0.5,0.75,1,1.25,1.5,1.75]' AS REAL[]))[_parley_x] AS FLOAT8), 0)) AS _parley15
FROM (SELECT *,
    list_transform(_parley13, lambda _parley_x: CAST(enum_code(TRY_CAST(CAST(least(_parley_x & 7, 4294967294) AS TEXT) AS ENUM('1', '2', '3', '4', '5', '6', '7'))) AS INTEGER) + 1) AS _parley14
FROM (SELECT *,
    list_transform(_parley12, lambda _parley_x: xor(_parley_x, (_parley_x >> 16))) AS _parley13
FROM (SELECT *,
    list_transform(_parley11, lambda _parley_x: ((xor(_parley_x, (_parley_x >> 13)) * -1028477387) & 4294967295)) AS _parley12
FROM (SELECT *,
    list_transform(_parley10, lambda _parley_x: ((xor(_parley_x, (_parley_x >> 16)) * -2048144789) & 4294967295)) AS _parley11,
    (_parley18 IS NULL AND _parley17 IS NOT NULL AND NOT (list_position(['-inf', '-infinity', '-∞'], lower(_parley17)) IS NOT NULL) AND NOT (list_position(['inf', 'infinity', '∞', '+inf', '+infinity', '+∞'], lower(_parley17)) IS NOT NULL))
      OR (abs(_parley18) > 3.4028234663852886e+38)
      OR (_parley21 IS NULL) AS _parley24
FROM (SELECT *,
    list_transform(_parley9, lambda _parley_x: xor(xor(list_reduce(list_prepend(0, range((length(_parley_x) >> 3))), lambda _parley_h, _parley_i: ((((xor(_parley_h, (((((((CAST('0x' || substr(_parley_x || '00000000', 8 * _parley_i + 7, 2) || substr(_parley_x || '00000000', 8 * _parley_i + 5, 2) || substr(_parley_x || '00000000', 8 * _parley_i + 3, 2) || substr(_parley_x || '00000000', 8 * _parley_i + 1, 2) AS BIGINT) * -862048943) & 4294967295) << 15) | (((CAST('0x' || substr(_parley_x || '00000000', 8 * _parley_i + 7, 2) || substr(_parley_x || '00000000', 8 * _parley_i + 5, 2) || substr(_parley_x || '00000000', 8 * _parley_i + 3, 2) || substr(_parley_x || '00000000', 8 * _parley_i + 1, 2) AS BIGINT) * -862048943) & 4294967295) >> 17)) & 4294967295) * 461845907) & 4294967295)) << 13) | (xor(_parley_h, (((((((CAST('0x' || substr(_parley_x || '00000000', 8 * _parley_i + 7, 2) || substr(_parley_x || '00000000', 8 * _parley_i + 5, 2) || substr(_parley_x || '00000000', 8 * _parley_i + 3, 2) || substr(_parley_x || '00000000', 8 * _parley_i + 1, 2) AS BIGINT) * -862048943) & 4294967295) << 15) | (((CAST('0x' || substr(_parley_x || '00000000', 8 * _parley_i + 7, 2) || substr(_parley_x || '00000000', 8 * _parley_i + 5, 2) || substr(_parley_x || '00000000', 8 * _parley_i + 3, 2) || substr(_parley_x || '00000000', 8 * _parley_i + 1, 2) AS BIGINT) * -862048943) & 4294967295) >> 17)) & 4294967295) * 461845907) & 4294967295)) >> 19)) & 4294967295) * 5 + 3864292196) & 4294967295), (((((((CAST('0x' || substr(_parley_x || '00000000', 8 * (length(_parley_x) >> 3) + 7, 2) || substr(_parley_x || '00000000', 8 * (length(_parley_x) >> 3) + 5, 2) || substr(_parley_x || '00000000', 8 * (length(_parley_x) >> 3) + 3, 2) || substr(_parley_x || '00000000', 8 * (length(_parley_x) >> 3) + 1, 2) AS BIGINT) * -862048943) & 4294967295) << 15) | (((CAST('0x' || substr(_parley_x || '00000000', 8 * (length(_parley_x) >> 3) + 7, 2) || substr(_parley_x || '00000000', 8 * (length(_parley_x) >> 3) + 5, 2) || substr(_parley_x || '00000000', 8 * (length(_parley_x) >> 3) + 3, 2) || substr(_parley_x || '00000000', 8 * (length(_parley_x) >> 3) + 1, 2) AS BIGINT) * -862048943) & 4294967295) >> 17)) & 4294967295) * 461845907) & 4294967295)), (length(_parley_x) >> 1))) AS _parley10,
    CAST(CAST(CASE WHEN abs(_parley20) < 2e-38 THEN 0 WHEN abs(_parley20) < 3.4e38 THEN _parley20 END AS REAL) AS FLOAT8) AS _parley21
FROM (SELECT *,
    list_transform(ARRAY['a=' || COALESCE(_parley4, '(missing)'), 'a×b=' || COALESCE(_parley4, '(missing)') || '×' || COALESCE(_parley8, '(missing)')], lambda _parley_x: hex(encode(_parley_x))) AS _parley9,
    CASE WHEN _parley19 IS NULL THEN 1.5e0 ELSE _parley19 END AS _parley20
FROM (SELECT *,
    CASE lower(_parley3) WHEN 'true' THEN '1' WHEN 'false' THEN '0' ELSE _parley3 END AS _parley4,
    CASE lower(_parley7) WHEN 'true' THEN '1' WHEN 'false' THEN '0' ELSE _parley7 END AS _parley8,
    CASE WHEN (list_position(['-inf', '-infinity', '-∞'], lower(_parley17)) IS NOT NULL) THEN 1 WHEN (list_position(['inf', 'infinity', '∞', '+inf', '+infinity', '+∞'], lower(_parley17)) IS NOT NULL) THEN 2 ELSE _parley18 END AS _parley19
FROM (SELECT *,
    CASE WHEN lower(_parley2) IN ('true', 'false') THEN lower(_parley2) ELSE regexp_replace(_parley2, '^(-?[0-9]+)[.]0+$', '\1', 'g') END AS _parley3,
    CASE WHEN lower(_parley6) IN ('true', 'false') THEN lower(_parley6) ELSE regexp_replace(_parley6, '^(-?[0-9]+)[.]0+$', '\1', 'g') END AS _parley7,
    CASE WHEN regexp_matches(_parley17, '^[+-]?(?:[0-9]+[.]?[0-9]*|[.][0-9]+)(?:[eE][+-]?[0-9]{1,3})?$') THEN TRY_CAST(_parley17 AS FLOAT8) END AS _parley18
FROM (SELECT *,
    nfc_normalize(_parley1) AS _parley2,
    nfc_normalize(_parley5) AS _parley6,
    CASE WHEN (list_position(['NA', 'N/A', 'n/a', '#N/A', '<NA>', 'NaN', 'nan', '?', 'NULL', 'null', 'None', '-', '\N', '', 'na', 'NAN', 'N.A.', 'n.a.', 'none', 'NONE', 'Null', 'nil', 'NaT', '#NA', '-nan', '-NaN', '--', '.', '(null)'], trim(_parley16)) IS NOT NULL) THEN NULL ELSE trim(_parley16) END AS _parley17
FROM (SELECT *,
    CAST(input."a" AS TEXT) AS _parley1,
    CAST(input."b" AS TEXT) AS _parley5,
    CAST(input."x" AS TEXT) AS _parley16
FROM "shop"."order" AS input)))))))))))))
