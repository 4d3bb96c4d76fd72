SELECT input.*,
  CASE WHEN _parley39 THEN NULL ELSE _parley38 END AS prediction,
  CASE WHEN _parley39 THEN NULL ELSE CASE WHEN _parley38 > 0.3e0 THEN 1 ELSE 0 END END AS "class"
FROM "shop"."order" AS input
CROSS JOIN LATERAL (SELECT
    CAST(input."a""b" AS TEXT) AS _parley1,
    CAST(input."city" AS TEXT) AS _parley9,
    CAST(input."at" AS TEXT) AS _parley13,
    CAST(pg_typeof(input."at") AS TEXT) = 'timestamp with time zone' AS _parley32
  OFFSET 0) AS _parley_step1
CROSS JOIN LATERAL (SELECT
    CASE WHEN trim(_parley1) IN ('NA', 'N/A', 'n/a', '#N/A', '<NA>', 'NaN', 'nan', '?', 'NULL', 'null', 'None', '-', E'\\N', '', 'na', 'NAN', 'N.A.', 'n.a.', 'none', 'NONE', 'Null', 'nil', 'NaT', '#NA', '-nan', '-NaN', '--', '.', '(null)') THEN NULL ELSE trim(_parley1) END AS _parley2,
    CAST(CAST(E'{"7":1,"O''Hare":2,"c\\\\d":3}' AS JSONB) ->> (COALESCE(_parley9, '(missing)')) AS INTEGER) AS _parley10,
    CASE WHEN trim(_parley13) IN ('NA', 'N/A', 'n/a', '#N/A', '<NA>', 'NaN', 'nan', '?', 'NULL', 'null', 'None', '-', E'\\N', '', 'na', 'NAN', 'N.A.', 'n.a.', 'none', 'NONE', 'Null', 'nil', 'NaT', '#NA', '-nan', '-NaN', '--', '.', '(null)') THEN NULL ELSE trim(_parley13) END AS _parley14,
    CASE WHEN lower(_parley9) IN ('true', 'false') THEN lower(_parley9) ELSE regexp_replace(_parley9, '^(-?[0-9]+)[.]0+$', E'\\1', 'g') END AS _parley35
  OFFSET 0) AS _parley_step2
CROSS JOIN LATERAL (SELECT
    CASE WHEN _parley2 ~ '^[+-]?(?:[0-9]+[.]?[0-9]*|[.][0-9]+)(?:[eE][+-]?[0-9]{1,3})?$' THEN CASE WHEN length(_parley2) < 30 AND strpos(lower(_parley2), 'e') = 0 THEN CAST(_parley2 AS FLOAT8) WHEN abs(CAST(_parley2 AS NUMERIC)) < 1e-290 THEN 0 WHEN abs(CAST(_parley2 AS NUMERIC)) < 1e290 THEN CAST(_parley2 AS FLOAT8) END END AS _parley3,
    CASE WHEN _parley10 IS NULL AND NOT _parley9 ~ '^0[0-9]+$' THEN CASE WHEN _parley9 ~ '^[+-]?(?:[0-9]+[.]?[0-9]*|[.][0-9]+)(?:[eE][+-]?[0-9]{1,3})?$' THEN CASE WHEN length(_parley9) < 30 AND strpos(lower(_parley9), 'e') = 0 THEN CAST(_parley9 AS FLOAT8) WHEN abs(CAST(_parley9 AS NUMERIC)) < 1e-290 THEN 0 WHEN abs(CAST(_parley9 AS NUMERIC)) < 1e290 THEN CAST(_parley9 AS FLOAT8) END END END AS _parley11,
    lower(_parley14) AS _parley15
  OFFSET 0) AS _parley_step3
CROSS JOIN LATERAL (SELECT
    CASE WHEN _parley3 > 0 THEN ln(_parley3) END AS _parley4,
    CASE WHEN _parley3 IS NOT NULL THEN CASE WHEN _parley3 < 1.75e0 THEN 0 ELSE 1 END END AS _parley7,
    COALESCE(_parley10, CAST(CAST('{"7":1}' AS JSONB) ->> (CASE WHEN _parley11 = trunc(_parley11) AND abs(_parley11) < 1e15 THEN CAST(CAST(_parley11 AS BIGINT) AS TEXT) END) AS INTEGER)) AS _parley12,
    CASE WHEN _parley15 ~ '^[0-9]{4}-[0-9]{2}-[0-9]{2}(?:[ t][0-9]{2}:[0-9]{2}(?::[0-9]{2}(?:[.][0-9]+)?)?)?$' THEN concat_ws('|', substr(_parley15, 1, 4), substr(_parley15, 6, 2), substr(_parley15, 9, 2), substr(_parley15, 12, 2), substr(_parley15, 15, 2), substr(_parley15, 18, 2))
      WHEN _parley15 ~ '^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?([0-9]{4})[-/.]([0-9]{1,2})[-/.]([0-9]{1,2})(?:(?:[ t]|, )([0-9]{1,2}):([0-9]{2})(?::([0-9]{2})(?:[.,][0-9]+)?)? ?(am|pm)? ?((?:z|utc|gmt)?(?:[+-][0-9]{1,2}(?::?[0-9]{2})?)?)(?::[0-9]{2})?)?$' THEN regexp_replace(_parley15, '^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?([0-9]{4})[-/.]([0-9]{1,2})[-/.]([0-9]{1,2})(?:(?:[ t]|, )([0-9]{1,2}):([0-9]{2})(?::([0-9]{2})(?:[.,][0-9]+)?)? ?(am|pm)? ?((?:z|utc|gmt)?(?:[+-][0-9]{1,2}(?::?[0-9]{2})?)?)(?::[0-9]{2})?)?$', E'\\1|\\2|\\3|\\4|\\5|\\6|\\7|\\8', 'g')
      WHEN _parley15 ~ '^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?([0-9]{1,2})[-/. ](jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*[-/. ]([0-9]{4}|[0-9]{2})(?:(?:[ t]|, )([0-9]{1,2}):([0-9]{2})(?::([0-9]{2})(?:[.,][0-9]+)?)? ?(am|pm)? ?((?:z|utc|gmt)?(?:[+-][0-9]{1,2}(?::?[0-9]{2})?)?)(?::[0-9]{2})?)?$' THEN regexp_replace(_parley15, '^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?([0-9]{1,2})[-/. ](jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*[-/. ]([0-9]{4}|[0-9]{2})(?:(?:[ t]|, )([0-9]{1,2}):([0-9]{2})(?::([0-9]{2})(?:[.,][0-9]+)?)? ?(am|pm)? ?((?:z|utc|gmt)?(?:[+-][0-9]{1,2}(?::?[0-9]{2})?)?)(?::[0-9]{2})?)?$', E'\\3|\\2|\\1|\\4|\\5|\\6|\\7|\\8', 'g')
      WHEN _parley15 ~ '^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]* ([0-9]{1,2}),? ([0-9]{4})(?:(?:[ t]|, )([0-9]{1,2}):([0-9]{2})(?::([0-9]{2})(?:[.,][0-9]+)?)? ?(am|pm)? ?((?:z|utc|gmt)?(?:[+-][0-9]{1,2}(?::?[0-9]{2})?)?)(?::[0-9]{2})?)?$' THEN regexp_replace(_parley15, '^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]* ([0-9]{1,2}),? ([0-9]{4})(?:(?:[ t]|, )([0-9]{1,2}):([0-9]{2})(?::([0-9]{2})(?:[.,][0-9]+)?)? ?(am|pm)? ?((?:z|utc|gmt)?(?:[+-][0-9]{1,2}(?::?[0-9]{2})?)?)(?::[0-9]{2})?)?$', E'\\3|\\1|\\2|\\4|\\5|\\6|\\7|\\8', 'g')
      WHEN _parley15 ~ '^([0-9]{4})([0-9]{2})([0-9]{2})(?:t([0-9]{2})([0-9]{2})(?:([0-9]{2})(?:[.,][0-9]+)?)?(z|[+-][0-9]{2}(?::?[0-9]{2})?)?)?$' THEN regexp_replace(_parley15, '^([0-9]{4})([0-9]{2})([0-9]{2})(?:t([0-9]{2})([0-9]{2})(?:([0-9]{2})(?:[.,][0-9]+)?)?(z|[+-][0-9]{2}(?::?[0-9]{2})?)?)?$', E'\\1|\\2|\\3|\\4|\\5|\\6||\\7', 'g') END AS _parley16,
    _parley15 ~ '^[0-9]{10}(?:[0-9]{3})?(?:[.]0)?$' AS _parley26
  OFFSET 0) AS _parley_step4
CROSS JOIN LATERAL (SELECT
    CASE WHEN _parley4 IS NULL THEN 0 ELSE (_parley4 - 0.45814536593707755e0) / 0.45814536593707755e0 END AS _parley5,
    COALESCE(_parley7 + 1, 3) AS _parley8,
    CAST('0' || split_part(_parley16, '|', 3) AS INTEGER) AS _parley17,
    CAST(split_part(_parley16, '|', 1) AS INTEGER) + CASE WHEN length(split_part(_parley16, '|', 1)) > 2 THEN 0 WHEN CAST(split_part(_parley16, '|', 1) AS INTEGER) >= 69 THEN 1900 ELSE 2000 END AS _parley18,
    CASE WHEN length(split_part(_parley16, '|', 2)) < 3 THEN CAST(split_part(_parley16, '|', 2) AS INTEGER) ELSE CAST((strpos('janfebmaraprmayjunjulaugsepoctnovdec', split_part(_parley16, '|', 2)) + 2) / 3 AS INTEGER) END AS _parley19,
    CAST('0' || split_part(_parley16, '|', 4) AS INTEGER) AS _parley22,
    CAST('0' || split_part(_parley16, '|', 5) AS INTEGER) AS _parley23,
    CAST('0' || split_part(_parley16, '|', 6) AS INTEGER) AS _parley24,
    regexp_replace(split_part(_parley16, '|', 8), '[^0-9]', '', 'g') AS _parley28
  OFFSET 0) AS _parley_step5
CROSS JOIN LATERAL (SELECT
    CAST(CAST(CASE WHEN abs(_parley5) < 2e-38 THEN 0 WHEN abs(_parley5) < 3.4e38 THEN _parley5 END AS REAL) AS FLOAT8) AS _parley6,
    CASE WHEN _parley18 > 0 AND _parley19 BETWEEN 1 AND 12 THEN make_date(_parley18, _parley19, 1) + (_parley17 - 1) END AS _parley20,
    CASE WHEN split_part(_parley16, '|', 7) = '' THEN _parley22 WHEN _parley22 BETWEEN 1 AND 12 THEN mod(_parley22, 12) + CASE split_part(_parley16, '|', 7) WHEN 'pm' THEN 12 ELSE 0 END END AS _parley25,
    CAST('0' || _parley28 AS INTEGER) * CASE WHEN length(_parley28) <= 2 THEN 100 ELSE 1 END AS _parley29
  OFFSET 0) AS _parley_step6
CROSS JOIN LATERAL (SELECT
    CASE WHEN extract(day FROM _parley20) = _parley17 THEN _parley20 END AS _parley21,
    CASE WHEN _parley26 THEN 0 WHEN split_part(_parley16, '|', 8) <> '' THEN CASE WHEN strpos(split_part(_parley16, '|', 8), '-') > 0 THEN -1 ELSE 1 END * ((_parley29 - mod(_parley29, 100)) * 36 + mod(_parley29, 100) * 60) END AS _parley30
  OFFSET 0) AS _parley_step7
CROSS JOIN LATERAL (SELECT
    CASE WHEN _parley26 THEN TIMESTAMP '1970-01-01' + CAST(left(_parley15, 10) AS BIGINT) * INTERVAL '1 second'
      WHEN _parley25 < 24 AND _parley23 < 60 AND _parley24 <= 60 THEN CAST(_parley21 AS TIMESTAMP) + (_parley25 * 3600 + _parley23 * 60 + least(_parley24, 59)) * INTERVAL '1 second' END AS _parley27
  OFFSET 0) AS _parley_step8
CROSS JOIN LATERAL (SELECT
    _parley27 - _parley30 * INTERVAL '1 second' AS _parley31,
    (_parley3 IS NULL AND _parley2 IS NOT NULL)
      OR (_parley3 <= 0)
      OR (abs(_parley4) > 3.4028234663852886e+38)
      OR (_parley6 IS NULL)
      OR (abs(_parley3) > 3.4028234663852886e+38)
      OR (_parley27 IS NULL AND _parley14 IS NOT NULL) AS _parley39
  OFFSET 0) AS _parley_step9
CROSS JOIN LATERAL (SELECT
    CASE WHEN _parley32 THEN _parley31 ELSE _parley27 END AS _parley33
  OFFSET 0) AS _parley_step10
CROSS JOIN LATERAL (SELECT
    CAST(CAST('{"(missing)":1,"0":2,"1":3}' AS JSONB) ->> (COALESCE(CAST(CAST(extract(isodow FROM _parley33) - 1 AS INTEGER) AS TEXT), '(missing)')) AS INTEGER) AS _parley34,
    CAST(CAST(E'{"\\u001e\\u001f(missing)":4,"\\u001e\\u001f0":5,"\\u001e\\u001f1":6,"7\\u001f\\u001e":7,"7\\u001f(missing)":1,"O''Hare\\u001f\\u001e":8,"O''Hare\\u001f0":2,"c\\\\d\\u001f\\u001e":9,"c\\\\d\\u001f1":3}' AS JSONB) ->> (CASE WHEN COALESCE(_parley35, '(missing)') IN ('7', 'O''Hare', E'c\\d') THEN COALESCE(_parley35, '(missing)') ELSE '' END || chr(31) || CASE WHEN COALESCE(CAST(CAST(extract(isodow FROM _parley33) - 1 AS INTEGER) AS TEXT), '(missing)') IN ('(missing)', '0', '1') THEN COALESCE(CAST(CAST(extract(isodow FROM _parley33) - 1 AS INTEGER) AS TEXT), '(missing)') ELSE '' END) AS INTEGER) AS _parley36
  OFFSET 0) AS _parley_step11
CROSS JOIN LATERAL (SELECT
    -1
      + 0 * _parley6 + CASE WHEN _parley4 IS NULL THEN 0.25e0 ELSE 0 END
      + COALESCE(CAST((CAST('{0.5,0.75,1}' AS REAL[]))[_parley8] AS FLOAT8), 0)
      + COALESCE(CAST((CAST('{1.25,1.5,1.75}' AS REAL[]))[_parley12] AS FLOAT8), 0)
      + COALESCE(CAST((CAST('{2,2.25,2.5}' AS REAL[]))[_parley34] AS FLOAT8), 0)
      + COALESCE(CAST((CAST('{2.75,3,3.25,0.9166667,1,1.0833334,0.9166667,1,1.0833334}' AS REAL[]))[_parley36] AS FLOAT8), 0) AS _parley37
  OFFSET 0) AS _parley_step12
CROSS JOIN LATERAL (SELECT
    1 / (1 + exp(least(greatest(-_parley37, -300), 300))) AS _parley38
  OFFSET 0) AS _parley_step13
