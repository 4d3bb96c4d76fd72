SELECT * EXCLUDE (_parley1, _parley2, _parley3, _parley4, _parley5, _parley6, _parley7, _parley8, _parley9, _parley10, _parley11, _parley12, _parley13, _parley14, _parley15, _parley16, _parley17, _parley18, _parley19, _parley20, _parley21, _parley22, _parley23, _parley24, _parley25, _parley26, _parley27, _parley28, _parley29, _parley30, _parley31, _parley32, _parley33, _parley34, _parley35, _parley36, _parley37, _parley38, _parley39, _parley40, _parley41),
  CASE WHEN _parley41 THEN NULL ELSE _parley40 END AS prediction,
  CASE WHEN _parley41 THEN NULL ELSE CASE WHEN _parley40 > 0.3e0 THEN 1 ELSE 0 END END AS "class"
FROM (SELECT *,
    1 / (1 + exp(least(greatest(-_parley39, -300), 300))) AS _parley40
FROM (SELECT *,
    -1
      + 0 * _parley7 + CASE WHEN _parley5 IS NULL THEN 0.25e0 ELSE 0 END
      + COALESCE(CAST((CAST('[0.5,0.75,1]' AS REAL[]))[_parley10] AS FLOAT8), 0)
      + COALESCE(CAST((CAST('[1.25,1.5,1.75]' AS REAL[]))[_parley14] AS FLOAT8), 0)
      + COALESCE(CAST((CAST('[2,2.25,2.5]' AS REAL[]))[_parley36] AS FLOAT8), 0)
      + COALESCE(CAST((CAST('[2.75,3,3.25,0.9166667,1,1.0833334,0.9166667,1,1.0833334]' AS REAL[]))[_parley38] AS FLOAT8), 0) AS _parley39
FROM (SELECT *,
    CAST(enum_code(TRY_CAST(COALESCE(CAST(CAST(extract(isodow FROM _parley35) - 1 AS INTEGER) AS TEXT), '(missing)') AS ENUM('(missing)', '0', '1'))) AS INTEGER) + 1 AS _parley36,
    CAST(enum_code(TRY_CAST(CASE WHEN (list_position(['7', 'O''Hare', 'c\d'], COALESCE(_parley37, '(missing)')) IS NOT NULL) THEN COALESCE(_parley37, '(missing)') ELSE '' END || chr(31) || CASE WHEN (list_position(['(missing)', '0', '1'], COALESCE(CAST(CAST(extract(isodow FROM _parley35) - 1 AS INTEGER) AS TEXT), '(missing)')) IS NOT NULL) THEN COALESCE(CAST(CAST(extract(isodow FROM _parley35) - 1 AS INTEGER) AS TEXT), '(missing)') ELSE '' END AS ENUM('7(missing)', 'O''Hare0', 'c\d1', '(missing)', '0', '1', '7', 'O''Hare', 'c\d'))) AS INTEGER) + 1 AS _parley38
FROM (SELECT *,
    CASE WHEN _parley34 THEN _parley33 ELSE _parley29 END AS _parley35
FROM (SELECT *,
    _parley29 - _parley32 * INTERVAL '1 second' AS _parley33,
    (_parley3 IS NULL AND _parley2 IS NOT NULL AND NOT (list_position(['inf', 'infinity', '∞', '+inf', '+infinity', '+∞'], lower(_parley2)) IS NOT NULL))
      OR (_parley3 <= 0)
      OR (abs(_parley4) > 3.4028234663852886e+38)
      OR (_parley7 IS NULL)
      OR (_parley3 IS NULL AND _parley2 IS NOT NULL AND NOT (list_position(['-inf', '-infinity', '-∞'], lower(_parley2)) IS NOT NULL) AND NOT (list_position(['inf', 'infinity', '∞', '+inf', '+infinity', '+∞'], lower(_parley2)) IS NOT NULL))
      OR (abs(_parley3) > 3.4028234663852886e+38)
      OR (_parley29 IS NULL AND _parley17 IS NOT NULL) AS _parley41
FROM (SELECT *,
    CASE WHEN _parley28 THEN TIMESTAMP '1970-01-01' + CAST(left(_parley17, 10) AS BIGINT) * INTERVAL '1 second'
      WHEN _parley27 < 24 AND _parley25 < 60 AND _parley26 <= 60 THEN CAST(_parley23 AS TIMESTAMP) + (_parley27 * 3600 + _parley25 * 60 + least(_parley26, 59)) * INTERVAL '1 second' END AS _parley29
FROM (SELECT *,
    CAST(CAST(CASE WHEN abs(_parley6) < 2e-38 THEN 0 WHEN abs(_parley6) < 3.4e38 THEN _parley6 END AS REAL) AS FLOAT8) AS _parley7,
    CASE WHEN extract(day FROM _parley22) = _parley19 THEN _parley22 END AS _parley23,
    CASE WHEN _parley28 THEN 0 WHEN split_part(_parley18, '|', 8) <> '' THEN CASE WHEN strpos(split_part(_parley18, '|', 8), '-') > 0 THEN -1 ELSE 1 END * ((_parley31 - mod(_parley31, 100)) * 36 + mod(_parley31, 100) * 60) END AS _parley32
FROM (SELECT *,
    CASE WHEN _parley5 IS NULL THEN 0 ELSE (_parley5 - 0.45814536593707755e0) / 0.45814536593707755e0 END AS _parley6,
    COALESCE(_parley9 + 1, 3) AS _parley10,
    CASE WHEN _parley20 > 0 AND _parley21 BETWEEN 1 AND 12 THEN make_date(_parley20, _parley21, 1) + (_parley19 - 1) END AS _parley22,
    CASE WHEN split_part(_parley18, '|', 7) = '' THEN _parley24 WHEN _parley24 BETWEEN 1 AND 12 THEN mod(_parley24, 12) + CASE split_part(_parley18, '|', 7) WHEN 'pm' THEN 12 ELSE 0 END END AS _parley27,
    CAST('0' || _parley30 AS INTEGER) * CASE WHEN length(_parley30) <= 2 THEN 100 ELSE 1 END AS _parley31
FROM (SELECT *,
    CASE WHEN (list_position(['inf', 'infinity', '∞', '+inf', '+infinity', '+∞'], lower(_parley2)) IS NOT NULL) THEN 0.9162907318741551e0 ELSE _parley4 END AS _parley5,
    CASE WHEN _parley8 IS NOT NULL THEN CASE WHEN _parley8 < 1.75e0 THEN 0 ELSE 1 END END AS _parley9,
    CAST('0' || split_part(_parley18, '|', 3) AS INTEGER) AS _parley19,
    CAST(split_part(_parley18, '|', 1) AS INTEGER) + CASE WHEN length(split_part(_parley18, '|', 1)) > 2 THEN 0 WHEN CAST(split_part(_parley18, '|', 1) AS INTEGER) >= 69 THEN 1900 ELSE 2000 END AS _parley20,
    CASE WHEN length(split_part(_parley18, '|', 2)) < 3 THEN CAST(split_part(_parley18, '|', 2) AS INTEGER) ELSE CAST((strpos('janfebmaraprmayjunjulaugsepoctnovdec', split_part(_parley18, '|', 2)) + 2) / 3 AS INTEGER) END AS _parley21,
    CAST('0' || split_part(_parley18, '|', 4) AS INTEGER) AS _parley24,
    CAST('0' || split_part(_parley18, '|', 5) AS INTEGER) AS _parley25,
    CAST('0' || split_part(_parley18, '|', 6) AS INTEGER) AS _parley26,
    regexp_replace(split_part(_parley18, '|', 8), '[^0-9]', '', 'g') AS _parley30
FROM (SELECT *,
    CASE WHEN _parley3 > 0 THEN ln(_parley3) END AS _parley4,
    CASE WHEN (list_position(['-inf', '-infinity', '-∞'], lower(_parley2)) IS NOT NULL) THEN -3.4028234663852886e+38 WHEN (list_position(['inf', 'infinity', '∞', '+inf', '+infinity', '+∞'], lower(_parley2)) IS NOT NULL) THEN 3.4028234663852886e+38 ELSE _parley3 END AS _parley8,
    COALESCE(_parley12, CAST(enum_code(TRY_CAST(CASE WHEN _parley13 = trunc(_parley13) AND abs(_parley13) < 1e15 THEN CAST(CAST(_parley13 AS BIGINT) AS TEXT) END AS ENUM('7'))) AS INTEGER) + 1) AS _parley14,
    CASE WHEN regexp_matches(_parley17, '^[0-9]{4}-[0-9]{2}-[0-9]{2}(?:[ t][0-9]{2}:[0-9]{2}(?::[0-9]{2}(?:[.][0-9]+)?)?)?$') THEN concat_ws('|', substr(_parley17, 1, 4), substr(_parley17, 6, 2), substr(_parley17, 9, 2), substr(_parley17, 12, 2), substr(_parley17, 15, 2), substr(_parley17, 18, 2))
      WHEN regexp_matches(_parley17, '^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?([0-9]{4})[-/.]([0-9]{1,2})[-/.]([0-9]{1,2})(?:(?:[ t]|, )([0-9]{1,2}):([0-9]{2})(?::([0-9]{2})(?:[.,][0-9]+)?)? ?(am|pm)? ?((?:z|utc|gmt)?(?:[+-][0-9]{1,2}(?::?[0-9]{2})?)?)(?::[0-9]{2})?)?$') THEN regexp_replace(_parley17, '^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?([0-9]{4})[-/.]([0-9]{1,2})[-/.]([0-9]{1,2})(?:(?:[ t]|, )([0-9]{1,2}):([0-9]{2})(?::([0-9]{2})(?:[.,][0-9]+)?)? ?(am|pm)? ?((?:z|utc|gmt)?(?:[+-][0-9]{1,2}(?::?[0-9]{2})?)?)(?::[0-9]{2})?)?$', '\1|\2|\3|\4|\5|\6|\7|\8', 'g')
      WHEN regexp_matches(_parley17, '^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?([0-9]{1,2})[-/. ](jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*[-/. ]([0-9]{4}|[0-9]{2})(?:(?:[ t]|, )([0-9]{1,2}):([0-9]{2})(?::([0-9]{2})(?:[.,][0-9]+)?)? ?(am|pm)? ?((?:z|utc|gmt)?(?:[+-][0-9]{1,2}(?::?[0-9]{2})?)?)(?::[0-9]{2})?)?$') THEN regexp_replace(_parley17, '^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?([0-9]{1,2})[-/. ](jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*[-/. ]([0-9]{4}|[0-9]{2})(?:(?:[ t]|, )([0-9]{1,2}):([0-9]{2})(?::([0-9]{2})(?:[.,][0-9]+)?)? ?(am|pm)? ?((?:z|utc|gmt)?(?:[+-][0-9]{1,2}(?::?[0-9]{2})?)?)(?::[0-9]{2})?)?$', '\3|\2|\1|\4|\5|\6|\7|\8', 'g')
      WHEN regexp_matches(_parley17, '^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]* ([0-9]{1,2}),? ([0-9]{4})(?:(?:[ t]|, )([0-9]{1,2}):([0-9]{2})(?::([0-9]{2})(?:[.,][0-9]+)?)? ?(am|pm)? ?((?:z|utc|gmt)?(?:[+-][0-9]{1,2}(?::?[0-9]{2})?)?)(?::[0-9]{2})?)?$') THEN regexp_replace(_parley17, '^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]* ([0-9]{1,2}),? ([0-9]{4})(?:(?:[ t]|, )([0-9]{1,2}):([0-9]{2})(?::([0-9]{2})(?:[.,][0-9]+)?)? ?(am|pm)? ?((?:z|utc|gmt)?(?:[+-][0-9]{1,2}(?::?[0-9]{2})?)?)(?::[0-9]{2})?)?$', '\3|\1|\2|\4|\5|\6|\7|\8', 'g')
      WHEN regexp_matches(_parley17, '^([0-9]{4})([0-9]{2})([0-9]{2})(?:t([0-9]{2})([0-9]{2})(?:([0-9]{2})(?:[.,][0-9]+)?)?(z|[+-][0-9]{2}(?::?[0-9]{2})?)?|[.]0)?$') THEN regexp_replace(_parley17, '^([0-9]{4})([0-9]{2})([0-9]{2})(?:t([0-9]{2})([0-9]{2})(?:([0-9]{2})(?:[.,][0-9]+)?)?(z|[+-][0-9]{2}(?::?[0-9]{2})?)?|[.]0)?$', '\1|\2|\3|\4|\5|\6||\7', 'g') END AS _parley18,
    regexp_matches(_parley17, '^[0-9]{10}(?:[0-9]{3})?(?:[.]0)?$') AS _parley28
FROM (SELECT *,
    CASE WHEN regexp_matches(_parley2, '^[+-]?(?:[0-9]+[.]?[0-9]*|[.][0-9]+)(?:[eE][+-]?[0-9]{1,3})?$') THEN TRY_CAST(_parley2 AS FLOAT8) END AS _parley3,
    CASE WHEN _parley12 IS NULL AND NOT regexp_matches(_parley11, '^0[0-9]+$') THEN CASE WHEN regexp_matches(_parley11, '^[+-]?(?:[0-9]+[.]?[0-9]*|[.][0-9]+)(?:[eE][+-]?[0-9]{1,3})?$') THEN TRY_CAST(_parley11 AS FLOAT8) END END AS _parley13,
    lower(_parley16) AS _parley17
FROM (SELECT *,
    CASE WHEN (list_position(['NA', 'N/A', 'n/a', '#N/A', '<NA>', 'NaN', 'nan', '?', 'NULL', 'null', 'None', '-', '\N', '', 'na', 'NAN', 'N.A.', 'n.a.', 'none', 'NONE', 'Null', 'nil', 'NaT', '#NA', '-nan', '-NaN', '--', '.', '(null)'], trim(_parley1)) IS NOT NULL) THEN NULL ELSE trim(_parley1) END AS _parley2,
    CAST(enum_code(TRY_CAST(COALESCE(_parley11, '(missing)') AS ENUM('7', 'O''Hare', 'c\d'))) AS INTEGER) + 1 AS _parley12,
    CASE WHEN (list_position(['NA', 'N/A', 'n/a', '#N/A', '<NA>', 'NaN', 'nan', '?', 'NULL', 'null', 'None', '-', '\N', '', 'na', 'NAN', 'N.A.', 'n.a.', 'none', 'NONE', 'Null', 'nil', 'NaT', '#NA', '-nan', '-NaN', '--', '.', '(null)'], trim(_parley15)) IS NOT NULL) THEN NULL ELSE trim(_parley15) END AS _parley16,
    CASE WHEN lower(_parley11) IN ('true', 'false') THEN lower(_parley11) ELSE regexp_replace(_parley11, '^(-?[0-9]+)[.]0+$', '\1', 'g') END AS _parley37
FROM (SELECT *,
    CAST(input."a""b" AS TEXT) AS _parley1,
    CAST(input."city" AS TEXT) AS _parley11,
    CAST(input."at" AS TEXT) AS _parley15,
    typeof(input."at") = 'TIMESTAMP WITH TIME ZONE' AS _parley34
FROM "shop"."order" AS input)))))))))))))
