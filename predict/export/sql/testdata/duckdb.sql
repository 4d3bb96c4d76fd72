SELECT * EXCLUDE (_parley1, _parley2, _parley3, _parley4, _parley5, _parley6, _parley7, _parley8, _parley9, _parley10, _parley11, _parley12, _parley13, _parley14, _parley15, _parley16, _parley17, _parley18, _parley19, _parley20, _parley21, _parley22, _parley23, _parley24, _parley25, _parley26, _parley27, _parley28, _parley29, _parley30, _parley31, _parley32, _parley33, _parley34, _parley35, _parley36, _parley37, _parley38, _parley39),
  CASE WHEN _parley39 THEN NULL ELSE _parley38 END AS prediction,
  CASE WHEN _parley39 THEN NULL ELSE CASE WHEN _parley38 > 0.3e0 THEN 1 ELSE 0 END END AS "class"
FROM (SELECT *,
    1 / (1 + exp(least(greatest(-_parley37, -300), 300))) AS _parley38
FROM (SELECT *,
    -1
      + 0 * _parley6 + CASE WHEN _parley4 IS NULL THEN 0.25e0 ELSE 0 END
      + COALESCE(CAST((CAST('[0.5,0.75,1]' AS REAL[]))[_parley8] AS FLOAT8), 0)
      + COALESCE(CAST((CAST('[1.25,1.5,1.75]' AS REAL[]))[_parley12] AS FLOAT8), 0)
      + COALESCE(CAST((CAST('[2,2.25,2.5]' AS REAL[]))[_parley34] AS FLOAT8), 0)
      + COALESCE(CAST((CAST('[2.75,3,3.25,0.9166667,1,1.0833334,0.9166667,1,1.0833334]' AS REAL[]))[_parley36] AS FLOAT8), 0) AS _parley37
FROM (SELECT *,
    CAST(enum_code(TRY_CAST(COALESCE(CAST(CAST(extract(isodow FROM _parley33) - 1 AS INTEGER) AS TEXT), '(missing)') AS ENUM('(missing)', '0', '1'))) AS INTEGER) + 1 AS _parley34,
    CAST(enum_code(TRY_CAST(CASE WHEN COALESCE(_parley35, '(missing)') IN ('7', 'O''Hare', 'c\d') THEN COALESCE(_parley35, '(missing)') ELSE '' END || chr(31) || CASE WHEN COALESCE(CAST(CAST(extract(isodow FROM _parley33) - 1 AS INTEGER) AS TEXT), '(missing)') IN ('(missing)', '0', '1') THEN COALESCE(CAST(CAST(extract(isodow FROM _parley33) - 1 AS INTEGER) AS TEXT), '(missing)') ELSE '' END AS ENUM('7(missing)', 'O''Hare0', 'c\d1', '(missing)', '0', '1', '7', 'O''Hare', 'c\d'))) AS INTEGER) + 1 AS _parley36
FROM (SELECT *,
    CASE WHEN _parley32 THEN _parley31 ELSE _parley27 END AS _parley33
FROM (SELECT *,
    _parley27 - _parley30 * INTERVAL '1 second' AS _parley31,
    (_parley3 IS NULL AND _parley2 IS NOT NULL)
      OR (_parley3 <= 0)
      OR (abs(_parley4) > 3.4028234663852886e+38)
      OR (_parley6 IS NULL)
      OR (abs(_parley3) > 3.4028234663852886e+38)
      OR (_parley27 IS NULL AND _parley14 IS NOT NULL) AS _parley39
FROM (SELECT *,
    CASE WHEN _parley26 THEN TIMESTAMP '1970-01-01' + CAST(left(_parley15, 10) AS BIGINT) * INTERVAL '1 second'
      WHEN _parley25 < 24 AND _parley23 < 60 AND _parley24 <= 60 THEN CAST(_parley21 AS TIMESTAMP) + (_parley25 * 3600 + _parley23 * 60 + least(_parley24, 59)) * INTERVAL '1 second' END AS _parley27
FROM (SELECT *,
    CASE WHEN extract(day FROM _parley20) = _parley17 THEN _parley20 END AS _parley21,
    CASE WHEN _parley26 THEN 0 WHEN split_part(_parley16, '|', 8) <> '' THEN CASE WHEN strpos(split_part(_parley16, '|', 8), '-') > 0 THEN -1 ELSE 1 END * ((_parley29 - mod(_parley29, 100)) * 36 + mod(_parley29, 100) * 60) END AS _parley30
FROM (SELECT *,
    CAST(CAST(CASE WHEN abs(_parley5) < 2e-38 THEN 0 WHEN abs(_parley5) < 3.4e38 THEN _parley5 END AS REAL) AS FLOAT8) AS _parley6,
    CASE WHEN _parley18 > 0 AND _parley19 BETWEEN 1 AND 12 THEN make_date(_parley18, _parley19, 1) + (_parley17 - 1) END AS _parley20,
    CASE WHEN split_part(_parley16, '|', 7) = '' THEN _parley22 WHEN _parley22 BETWEEN 1 AND 12 THEN mod(_parley22, 12) + CASE split_part(_parley16, '|', 7) WHEN 'pm' THEN 12 ELSE 0 END END AS _parley25,
    CAST('0' || _parley28 AS INTEGER) * CASE WHEN length(_parley28) <= 2 THEN 100 ELSE 1 END AS _parley29
FROM (SELECT *,
    CASE WHEN _parley4 IS NULL THEN 0 ELSE (_parley4 - 0.45814536593707755e0) / 0.45814536593707755e0 END AS _parley5,
    COALESCE(_parley7 + 1, 3) AS _parley8,
    CAST('0' || split_part(_parley16, '|', 3) AS INTEGER) AS _parley17,
    CAST(split_part(_parley16, '|', 1) AS INTEGER) + CASE WHEN length(split_part(_parley16, '|', 1)) > 2 THEN 0 WHEN CAST(split_part(_parley16, '|', 1) AS INTEGER) >= 69 THEN 1900 ELSE 2000 END AS _parley18,
    CASE WHEN length(split_part(_parley16, '|', 2)) < 3 THEN CAST(split_part(_parley16, '|', 2) AS INTEGER) ELSE CAST((strpos('janfebmaraprmayjunjulaugsepoctnovdec', split_part(_parley16, '|', 2)) + 2) / 3 AS INTEGER) END AS _parley19,
    CAST('0' || split_part(_parley16, '|', 4) AS INTEGER) AS _parley22,
    CAST('0' || split_part(_parley16, '|', 5) AS INTEGER) AS _parley23,
    CAST('0' || split_part(_parley16, '|', 6) AS INTEGER) AS _parley24,
    regexp_replace(split_part(_parley16, '|', 8), '[^0-9]', '', 'g') AS _parley28
FROM (SELECT *,
    CASE WHEN _parley3 > 0 THEN ln(_parley3) END AS _parley4,
    CASE WHEN _parley3 IS NOT NULL THEN CASE WHEN _parley3 < 1.75e0 THEN 0 ELSE 1 END END AS _parley7,
    COALESCE(_parley10, CAST(enum_code(TRY_CAST(CASE WHEN _parley11 = trunc(_parley11) AND abs(_parley11) < 1e15 THEN CAST(CAST(_parley11 AS BIGINT) AS TEXT) END AS ENUM('7'))) AS INTEGER) + 1) AS _parley12,
    CASE WHEN regexp_matches(_parley15, '^[0-9]{4}-[0-9]{2}-[0-9]{2}(?:[ t][0-9]{2}:[0-9]{2}(?::[0-9]{2}(?:[.][0-9]+)?)?)?$') THEN concat_ws('|', substr(_parley15, 1, 4), substr(_parley15, 6, 2), substr(_parley15, 9, 2), substr(_parley15, 12, 2), substr(_parley15, 15, 2), substr(_parley15, 18, 2))
      WHEN regexp_matches(_parley15, '^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?([0-9]{4})[-/.]([0-9]{1,2})[-/.]([0-9]{1,2})(?:(?:[ t]|, )([0-9]{1,2}):([0-9]{2})(?::([0-9]{2})(?:[.,][0-9]+)?)? ?(am|pm)? ?((?:z|utc|gmt)?(?:[+-][0-9]{1,2}(?::?[0-9]{2})?)?)(?::[0-9]{2})?)?$') THEN regexp_replace(_parley15, '^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?([0-9]{4})[-/.]([0-9]{1,2})[-/.]([0-9]{1,2})(?:(?:[ t]|, )([0-9]{1,2}):([0-9]{2})(?::([0-9]{2})(?:[.,][0-9]+)?)? ?(am|pm)? ?((?:z|utc|gmt)?(?:[+-][0-9]{1,2}(?::?[0-9]{2})?)?)(?::[0-9]{2})?)?$', '\1|\2|\3|\4|\5|\6|\7|\8', 'g')
      WHEN regexp_matches(_parley15, '^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?([0-9]{1,2})[-/. ](jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*[-/. ]([0-9]{4}|[0-9]{2})(?:(?:[ t]|, )([0-9]{1,2}):([0-9]{2})(?::([0-9]{2})(?:[.,][0-9]+)?)? ?(am|pm)? ?((?:z|utc|gmt)?(?:[+-][0-9]{1,2}(?::?[0-9]{2})?)?)(?::[0-9]{2})?)?$') THEN regexp_replace(_parley15, '^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?([0-9]{1,2})[-/. ](jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*[-/. ]([0-9]{4}|[0-9]{2})(?:(?:[ t]|, )([0-9]{1,2}):([0-9]{2})(?::([0-9]{2})(?:[.,][0-9]+)?)? ?(am|pm)? ?((?:z|utc|gmt)?(?:[+-][0-9]{1,2}(?::?[0-9]{2})?)?)(?::[0-9]{2})?)?$', '\3|\2|\1|\4|\5|\6|\7|\8', 'g')
      WHEN regexp_matches(_parley15, '^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]* ([0-9]{1,2}),? ([0-9]{4})(?:(?:[ t]|, )([0-9]{1,2}):([0-9]{2})(?::([0-9]{2})(?:[.,][0-9]+)?)? ?(am|pm)? ?((?:z|utc|gmt)?(?:[+-][0-9]{1,2}(?::?[0-9]{2})?)?)(?::[0-9]{2})?)?$') THEN regexp_replace(_parley15, '^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]* ([0-9]{1,2}),? ([0-9]{4})(?:(?:[ t]|, )([0-9]{1,2}):([0-9]{2})(?::([0-9]{2})(?:[.,][0-9]+)?)? ?(am|pm)? ?((?:z|utc|gmt)?(?:[+-][0-9]{1,2}(?::?[0-9]{2})?)?)(?::[0-9]{2})?)?$', '\3|\1|\2|\4|\5|\6|\7|\8', 'g')
      WHEN regexp_matches(_parley15, '^([0-9]{4})([0-9]{2})([0-9]{2})(?:t([0-9]{2})([0-9]{2})(?:([0-9]{2})(?:[.,][0-9]+)?)?(z|[+-][0-9]{2}(?::?[0-9]{2})?)?)?$') THEN regexp_replace(_parley15, '^([0-9]{4})([0-9]{2})([0-9]{2})(?:t([0-9]{2})([0-9]{2})(?:([0-9]{2})(?:[.,][0-9]+)?)?(z|[+-][0-9]{2}(?::?[0-9]{2})?)?)?$', '\1|\2|\3|\4|\5|\6||\7', 'g') END AS _parley16,
    regexp_matches(_parley15, '^[0-9]{10}(?:[0-9]{3})?(?:[.]0)?$') AS _parley26
FROM (SELECT *,
    CASE WHEN regexp_matches(_parley2, '^[+-]?(?:[0-9]+[.]?[0-9]*|[.][0-9]+)(?:[eE][+-]?[0-9]{1,3})?$') THEN TRY_CAST(_parley2 AS FLOAT8) END AS _parley3,
    CASE WHEN _parley10 IS NULL AND NOT regexp_matches(_parley9, '^0[0-9]+$') THEN CASE WHEN regexp_matches(_parley9, '^[+-]?(?:[0-9]+[.]?[0-9]*|[.][0-9]+)(?:[eE][+-]?[0-9]{1,3})?$') THEN TRY_CAST(_parley9 AS FLOAT8) END END AS _parley11,
    lower(_parley14) AS _parley15
FROM (SELECT *,
    CASE WHEN trim(_parley1) IN ('NA', 'N/A', 'n/a', '#N/A', '<NA>', 'NaN', 'nan', '?', 'NULL', 'null', 'None', '-', '\N', '', 'na', 'NAN', 'N.A.', 'n.a.', 'none', 'NONE', 'Null', 'nil', 'NaT', '#NA', '-nan', '-NaN', '--', '.', '(null)') THEN NULL ELSE trim(_parley1) END AS _parley2,
    CAST(enum_code(TRY_CAST(COALESCE(_parley9, '(missing)') AS ENUM('7', 'O''Hare', 'c\d'))) AS INTEGER) + 1 AS _parley10,
    CASE WHEN trim(_parley13) IN ('NA', 'N/A', 'n/a', '#N/A', '<NA>', 'NaN', 'nan', '?', 'NULL', 'null', 'None', '-', '\N', '', 'na', 'NAN', 'N.A.', 'n.a.', 'none', 'NONE', 'Null', 'nil', 'NaT', '#NA', '-nan', '-NaN', '--', '.', '(null)') THEN NULL ELSE trim(_parley13) END AS _parley14,
    CASE WHEN lower(_parley9) IN ('true', 'false') THEN lower(_parley9) ELSE regexp_replace(_parley9, '^(-?[0-9]+)[.]0+$', '\1', 'g') END AS _parley35
FROM (SELECT *,
    CAST(input."a""b" AS TEXT) AS _parley1,
    CAST(input."city" AS TEXT) AS _parley9,
    CAST(input."at" AS TEXT) AS _parley13,
    typeof(input."at") = 'TIMESTAMP WITH TIME ZONE' AS _parley32
FROM "shop"."order" AS input)))))))))))))
