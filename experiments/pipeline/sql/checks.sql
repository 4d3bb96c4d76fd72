-- Returns the faults of the staged rows. The run fails if there is one.
select file, line, fault from (
    select file, line, case
        when cells <> 3 then format('has %s cells instead of 3', cells)
        when user_id !~ '^\d{1,9}$' then format('user_id is %L, not an integer', user_id)
        when count(*) over (partition by user_id) > 1 then format('user_id %s is repeated', user_id)
        when country !~ '^[A-Z]{2}$' then format('country is %L, not a country code', country)
        when age !~ '^\d{0,3}$' then format('age is %L, not an integer', age)
    end as fault from staging.users
    union all
    select file, line, case
        when cells <> 3 then format('has %s cells instead of 3', cells)
        when ad_id !~ '^\d{1,9}$' then format('ad_id is %L, not an integer', ad_id)
        when count(*) over (partition by ad_id) > 1 then format('ad_id %s is repeated', ad_id)
        when price !~ '^\d+(\.\d+)?$' then format('price is %L, not a number', price)
    end from staging.ads
    union all
    select file, line, case
        when cells <> 5 then format('has %s cells instead of 5', cells)
        when impression_id !~ '^\d{1,18}$' then format('impression_id is %L, not an integer', impression_id)
        when count(*) over (partition by impression_id) > 1 then format('impression_id %s is repeated', impression_id)
        when user_id not in (select user_id from staging.users) then format('user %L is unknown', user_id)
        when ad_id not in (select ad_id from staging.ads) then format('ad %L is unknown', ad_id)
        when clicked not in ('0', '1') then format('clicked is %L, not 0 or 1', clicked)
    end from staging.impressions
    union all
    select 'impressions', 0, format('there are only %s rows', count(*)) from staging.impressions having count(*) < 1000
) as checked
where fault is not null
order by file, line
limit 20;
