SELECT input.*,
  CASE WHEN _parley41 THEN NULL ELSE _parley40 END AS prediction,
  CASE WHEN _parley41 THEN NULL ELSE CASE WHEN _parley40 > 0.3e0 THEN 1 ELSE 0 END END AS "class"
FROM "shop"."order" AS input
CROSS JOIN LATERAL (SELECT
    CAST(input."a""b" AS TEXT) AS _parley1,
    CAST(input."city" AS TEXT) AS _parley11,
    CAST(input."at" AS TEXT) AS _parley15,
    CAST(pg_typeof(input."at") AS TEXT) = 'timestamp with time zone' AS _parley34
  OFFSET 0) AS _parley_step1
CROSS JOIN LATERAL (SELECT
    CASE WHEN trim(_parley1) IN ('NA', 'N/A', 'n/a', '#N/A', '<NA>', 'NaN', 'nan', '?', 'NULL', 'null', 'None', '-', E'\\N', '', 'na', 'NAN', 'N.A.', 'n.a.', 'none', 'NONE', 'Null', 'nil', 'NaT', '#NA', '-nan', '-NaN', '--', '.', '(null)') THEN NULL ELSE trim(_parley1) END AS _parley2,
    CAST(CAST(E'{"7":1,"O''Hare":2,"c\\\\d":3}' AS JSONB) ->> (COALESCE(_parley11, '(missing)')) AS INTEGER) AS _parley12,
    CASE WHEN trim(_parley15) IN ('NA', 'N/A', 'n/a', '#N/A', '<NA>', 'NaN', 'nan', '?', 'NULL', 'null', 'None', '-', E'\\N', '', 'na', 'NAN', 'N.A.', 'n.a.', 'none', 'NONE', 'Null', 'nil', 'NaT', '#NA', '-nan', '-NaN', '--', '.', '(null)') THEN NULL ELSE trim(_parley15) END AS _parley16,
    CASE WHEN lower(_parley11) IN ('true', 'false') THEN lower(_parley11) ELSE regexp_replace(_parley11, '^(-?[0-9]+)[.]0+$', E'\\1', 'g') END AS _parley37
  OFFSET 0) AS _parley_step2
CROSS JOIN LATERAL (SELECT
    CASE WHEN _parley2 ~ '^[+-]?(?:[0-9]+[.]?[0-9]*|[.][0-9]+)(?:[eE][+-]?[0-9]{1,3})?$' THEN CASE WHEN length(_parley2) < 30 AND strpos(lower(_parley2), 'e') = 0 THEN CAST(_parley2 AS FLOAT8) WHEN abs(CAST(_parley2 AS NUMERIC)) < 1e-290 THEN 0 WHEN abs(CAST(_parley2 AS NUMERIC)) < 1e290 THEN CAST(_parley2 AS FLOAT8) END END AS _parley3,
    CASE WHEN _parley12 IS NULL AND NOT _parley11 ~ '^0[0-9]+$' THEN CASE WHEN _parley11 ~ '^[+-]?(?:[0-9]+[.]?[0-9]*|[.][0-9]+)(?:[eE][+-]?[0-9]{1,3})?$' THEN CASE WHEN length(_parley11) < 30 AND strpos(lower(_parley11), 'e') = 0 THEN CAST(_parley11 AS FLOAT8) WHEN abs(CAST(_parley11 AS NUMERIC)) < 1e-290 THEN 0 WHEN abs(CAST(_parley11 AS NUMERIC)) < 1e290 THEN CAST(_parley11 AS FLOAT8) END END END AS _parley13,
    lower(_parley16) AS _parley17
  OFFSET 0) AS _parley_step3
CROSS JOIN LATERAL (SELECT
    CASE WHEN _parley3 > 0 THEN ln(_parley3) END AS _parley4,
    CASE WHEN lower(_parley2) IN ('-inf', '-infinity', '-∞') THEN -3.4028234663852886e+38 WHEN lower(_parley2) IN ('inf', 'infinity', '∞', '+inf', '+infinity', '+∞') THEN 3.4028234663852886e+38 ELSE _parley3 END AS _parley8,
    COALESCE(_parley12, CAST(CAST('{"7":1}' AS JSONB) ->> (CASE WHEN _parley13 = trunc(_parley13) AND abs(_parley13) < 1e15 THEN CAST(CAST(_parley13 AS BIGINT) AS TEXT) END) AS INTEGER)) AS _parley14,
    CASE WHEN _parley17 ~ '^[0-9]{4}-[0-9]{2}-[0-9]{2}(?:[ t][0-9]{2}:[0-9]{2}(?::[0-9]{2}(?:[.][0-9]+)?)?)?$' THEN concat_ws('|', substr(_parley17, 1, 4), substr(_parley17, 6, 2), substr(_parley17, 9, 2), substr(_parley17, 12, 2), substr(_parley17, 15, 2), substr(_parley17, 18, 2))
      WHEN _parley17 ~ '^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?([0-9]{4})[-/.]([0-9]{1,2})[-/.]([0-9]{1,2})(?:(?:[ t]|, )([0-9]{1,2}):([0-9]{2})(?::([0-9]{2})(?:[.,][0-9]+)?)? ?(am|pm)? ?((?:z|utc|gmt)?(?:[+-][0-9]{1,2}(?::?[0-9]{2})?)?)(?::[0-9]{2})?)?$' THEN regexp_replace(_parley17, '^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?([0-9]{4})[-/.]([0-9]{1,2})[-/.]([0-9]{1,2})(?:(?:[ t]|, )([0-9]{1,2}):([0-9]{2})(?::([0-9]{2})(?:[.,][0-9]+)?)? ?(am|pm)? ?((?:z|utc|gmt)?(?:[+-][0-9]{1,2}(?::?[0-9]{2})?)?)(?::[0-9]{2})?)?$', E'\\1|\\2|\\3|\\4|\\5|\\6|\\7|\\8', 'g')
      WHEN _parley17 ~ '^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?([0-9]{1,2})[-/. ](jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*[-/. ]([0-9]{4}|[0-9]{2})(?:(?:[ t]|, )([0-9]{1,2}):([0-9]{2})(?::([0-9]{2})(?:[.,][0-9]+)?)? ?(am|pm)? ?((?:z|utc|gmt)?(?:[+-][0-9]{1,2}(?::?[0-9]{2})?)?)(?::[0-9]{2})?)?$' THEN regexp_replace(_parley17, '^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?([0-9]{1,2})[-/. ](jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*[-/. ]([0-9]{4}|[0-9]{2})(?:(?:[ t]|, )([0-9]{1,2}):([0-9]{2})(?::([0-9]{2})(?:[.,][0-9]+)?)? ?(am|pm)? ?((?:z|utc|gmt)?(?:[+-][0-9]{1,2}(?::?[0-9]{2})?)?)(?::[0-9]{2})?)?$', E'\\3|\\2|\\1|\\4|\\5|\\6|\\7|\\8', 'g')
      WHEN _parley17 ~ '^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]* ([0-9]{1,2}),? ([0-9]{4})(?:(?:[ t]|, )([0-9]{1,2}):([0-9]{2})(?::([0-9]{2})(?:[.,][0-9]+)?)? ?(am|pm)? ?((?:z|utc|gmt)?(?:[+-][0-9]{1,2}(?::?[0-9]{2})?)?)(?::[0-9]{2})?)?$' THEN regexp_replace(_parley17, '^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]* ([0-9]{1,2}),? ([0-9]{4})(?:(?:[ t]|, )([0-9]{1,2}):([0-9]{2})(?::([0-9]{2})(?:[.,][0-9]+)?)? ?(am|pm)? ?((?:z|utc|gmt)?(?:[+-][0-9]{1,2}(?::?[0-9]{2})?)?)(?::[0-9]{2})?)?$', E'\\3|\\1|\\2|\\4|\\5|\\6|\\7|\\8', 'g')
      WHEN _parley17 ~ '^([0-9]{4})([0-9]{2})([0-9]{2})(?:t([0-9]{2})([0-9]{2})(?:([0-9]{2})(?:[.,][0-9]+)?)?(z|[+-][0-9]{2}(?::?[0-9]{2})?)?|[.]0)?$' THEN regexp_replace(_parley17, '^([0-9]{4})([0-9]{2})([0-9]{2})(?:t([0-9]{2})([0-9]{2})(?:([0-9]{2})(?:[.,][0-9]+)?)?(z|[+-][0-9]{2}(?::?[0-9]{2})?)?|[.]0)?$', E'\\1|\\2|\\3|\\4|\\5|\\6||\\7', 'g') END AS _parley18,
    _parley17 ~ '^[0-9]{10}(?:[0-9]{3})?(?:[.]0)?$' AS _parley28
  OFFSET 0) AS _parley_step4
CROSS JOIN LATERAL (SELECT
    CASE WHEN lower(_parley2) IN ('inf', 'infinity', '∞', '+inf', '+infinity', '+∞') THEN 0.9162907318741551e0 ELSE _parley4 END AS _parley5,
    CASE WHEN _parley8 IS NOT NULL THEN CASE WHEN _parley8 < 1.75e0 THEN 0 ELSE 1 END END AS _parley9,
    CAST('0' || split_part(_parley18, '|', 3) AS INTEGER) AS _parley19,
    CAST(split_part(_parley18, '|', 1) AS INTEGER) + CASE WHEN length(split_part(_parley18, '|', 1)) > 2 THEN 0 WHEN CAST(split_part(_parley18, '|', 1) AS INTEGER) >= 69 THEN 1900 ELSE 2000 END AS _parley20,
    CASE WHEN length(split_part(_parley18, '|', 2)) < 3 THEN CAST(split_part(_parley18, '|', 2) AS INTEGER) ELSE CAST((strpos('janfebmaraprmayjunjulaugsepoctnovdec', split_part(_parley18, '|', 2)) + 2) / 3 AS INTEGER) END AS _parley21,
    CAST('0' || split_part(_parley18, '|', 4) AS INTEGER) AS _parley24,
    CAST('0' || split_part(_parley18, '|', 5) AS INTEGER) AS _parley25,
    CAST('0' || split_part(_parley18, '|', 6) AS INTEGER) AS _parley26,
    regexp_replace(split_part(_parley18, '|', 8), '[^0-9]', '', 'g') AS _parley30
  OFFSET 0) AS _parley_step5
CROSS JOIN LATERAL (SELECT
    CASE WHEN _parley5 IS NULL THEN 0 ELSE (_parley5 - 0.45814536593707755e0) / 0.45814536593707755e0 END AS _parley6,
    COALESCE(_parley9 + 1, 3) AS _parley10,
    CASE WHEN _parley20 > 0 AND _parley21 BETWEEN 1 AND 12 THEN make_date(_parley20, _parley21, 1) + (_parley19 - 1) END AS _parley22,
    CASE WHEN split_part(_parley18, '|', 7) = '' THEN _parley24 WHEN _parley24 BETWEEN 1 AND 12 THEN mod(_parley24, 12) + CASE split_part(_parley18, '|', 7) WHEN 'pm' THEN 12 ELSE 0 END END AS _parley27,
    CAST('0' || _parley30 AS INTEGER) * CASE WHEN length(_parley30) <= 2 THEN 100 ELSE 1 END AS _parley31
  OFFSET 0) AS _parley_step6
CROSS JOIN LATERAL (SELECT
    CAST(CAST(CASE WHEN abs(_parley6) < 2e-38 THEN 0 WHEN abs(_parley6) < 3.4e38 THEN _parley6 END AS REAL) AS FLOAT8) AS _parley7,
    CASE WHEN extract(day FROM _parley22) = _parley19 THEN _parley22 END AS _parley23,
    CASE WHEN _parley28 THEN 0 WHEN split_part(_parley18, '|', 8) <> '' THEN CASE WHEN strpos(split_part(_parley18, '|', 8), '-') > 0 THEN -1 ELSE 1 END * ((_parley31 - mod(_parley31, 100)) * 36 + mod(_parley31, 100) * 60) END AS _parley32
  OFFSET 0) AS _parley_step7
CROSS JOIN LATERAL (SELECT
    CASE WHEN _parley28 THEN TIMESTAMP '1970-01-01' + CAST(left(_parley17, 10) AS BIGINT) * INTERVAL '1 second'
      WHEN _parley27 < 24 AND _parley25 < 60 AND _parley26 <= 60 THEN CAST(_parley23 AS TIMESTAMP) + (_parley27 * 3600 + _parley25 * 60 + least(_parley26, 59)) * INTERVAL '1 second' END AS _parley29
  OFFSET 0) AS _parley_step8
CROSS JOIN LATERAL (SELECT
    _parley29 - _parley32 * INTERVAL '1 second' AS _parley33,
    (_parley3 IS NULL AND _parley2 IS NOT NULL AND NOT lower(_parley2) IN ('inf', 'infinity', '∞', '+inf', '+infinity', '+∞'))
      OR (_parley3 <= 0)
      OR (abs(_parley4) > 3.4028234663852886e+38)
      OR (_parley7 IS NULL)
      OR (_parley3 IS NULL AND _parley2 IS NOT NULL AND NOT lower(_parley2) IN ('-inf', '-infinity', '-∞') AND NOT lower(_parley2) IN ('inf', 'infinity', '∞', '+inf', '+infinity', '+∞'))
      OR (abs(_parley3) > 3.4028234663852886e+38)
      OR (_parley29 IS NULL AND _parley17 IS NOT NULL) AS _parley41
  OFFSET 0) AS _parley_step9
CROSS JOIN LATERAL (SELECT
    CASE WHEN _parley34 THEN _parley33 ELSE _parley29 END AS _parley35
  OFFSET 0) AS _parley_step10
CROSS JOIN LATERAL (SELECT
    CAST(CAST('{"(missing)":1,"0":2,"1":3}' AS JSONB) ->> (COALESCE(CAST(CAST(extract(isodow FROM _parley35) - 1 AS INTEGER) AS TEXT), '(missing)')) AS INTEGER) AS _parley36,
    CAST(CAST(E'{"\\u001e\\u001f(missing)":4,"\\u001e\\u001f0":5,"\\u001e\\u001f1":6,"7\\u001f\\u001e":7,"7\\u001f(missing)":1,"O''Hare\\u001f\\u001e":8,"O''Hare\\u001f0":2,"c\\\\d\\u001f\\u001e":9,"c\\\\d\\u001f1":3}' AS JSONB) ->> (CASE WHEN COALESCE(_parley37, '(missing)') IN ('7', 'O''Hare', E'c\\d') THEN COALESCE(_parley37, '(missing)') ELSE '' END || chr(31) || CASE WHEN COALESCE(CAST(CAST(extract(isodow FROM _parley35) - 1 AS INTEGER) AS TEXT), '(missing)') IN ('(missing)', '0', '1') THEN COALESCE(CAST(CAST(extract(isodow FROM _parley35) - 1 AS INTEGER) AS TEXT), '(missing)') ELSE '' END) AS INTEGER) AS _parley38
  OFFSET 0) AS _parley_step11
CROSS JOIN LATERAL (SELECT
    -1
      + 0 * _parley7 + CASE WHEN _parley5 IS NULL THEN 0.25e0 ELSE 0 END
      + COALESCE(CAST((CAST('{0.5,0.75,1}' AS REAL[]))[_parley10] AS FLOAT8), 0)
      + COALESCE(CAST((CAST('{1.25,1.5,1.75}' AS REAL[]))[_parley14] AS FLOAT8), 0)
      + COALESCE(CAST((CAST('{2,2.25,2.5}' AS REAL[]))[_parley36] AS FLOAT8), 0)
      + COALESCE(CAST((CAST('{2.75,3,3.25,0.9166667,1,1.0833334,0.9166667,1,1.0833334}' AS REAL[]))[_parley38] AS FLOAT8), 0) AS _parley39
  OFFSET 0) AS _parley_step12
CROSS JOIN LATERAL (SELECT
    1 / (1 + exp(least(greatest(-_parley39, -300), 300))) AS _parley40
  OFFSET 0) AS _parley_step13
