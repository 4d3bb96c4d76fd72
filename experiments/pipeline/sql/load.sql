-- Moves the staged rows of one day into the star schema. Running it again changes nothing.
insert into dim_user
select user_id::int, country, nullif(age, '')::int from staging.users
on conflict (user_id) do update set country = excluded.country, age = excluded.age;

insert into dim_ad
select ad_id::int, category, price::numeric from staging.ads
on conflict (ad_id) do update set category = excluded.category, price = excluded.price;

delete from fact_impression where day = current_setting('pipeline.day')::date;

insert into fact_impression
select impression_id::bigint, current_setting('pipeline.day')::date, user_id::int, ad_id::int, device, clicked::smallint
from staging.impressions;
